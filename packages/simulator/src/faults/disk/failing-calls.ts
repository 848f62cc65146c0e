import type { FilesCall, FilesFault } from '@flotilla/storage/memory';
import { activeFaults, undoFault } from '../active/active-faults.js';
import type { Fault } from '../fault.js';
import { drawAction, drawLogUniform, drawMachine, targetMachine } from '../fault-builders.js';

const SECTOR_BYTES = 512;

/** A write fails without changing the disk. */
export const failingWrite: Fault = failing('failing-write', ({ operation }) => operation === 'writeAt');

/** A write fails after some whole sectors were written, as the file contract allows. */
export const shortWrite: Fault = failing(
  'short-write',
  ({ operation, length }) => operation === 'writeAt' && length >= 2 * SECTOR_BYTES,
  ({ length }, choice) => {
    const sectors = Math.ceil(length / SECTOR_BYTES);
    return { kind: 'fail', afterBytes: SECTOR_BYTES * (1 + Math.floor(choice * (sectors - 1))) };
  },
);

/** One sync fails and marks its data as clean, so later successful syncs prove nothing. */
export const failingSync: Fault = failing(
  'failing-sync',
  ({ operation }) => operation === 'sync' || operation === 'syncFolder',
);

/** A file cannot be opened. */
export const failingOpen: Fault = failing('failing-open', ({ operation }) => operation === 'open');

/** A read fails. */
export const failingRead: Fault = failing('failing-read', ({ operation }) => operation === 'readAt');

/** A disk is nearly full for a while. In half of the cases the file system copies on write, so overwrites fail too. */
export const fullDisk: Fault = {
  kind: 'full-disk',
  family: 'disk',
  everyMs: 12_000,
  draw: drawAction({
    target: drawMachine,
    lastsMs: [1_000, 30_000],
    amount: (prng) => (prng.chance(0.5) ? 0 : drawLogUniform(prng, 512, 65_536)),
  }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    if (node === undefined) return;
    const { disk } = node;
    disk.trouble({
      holder: action.number,
      capacityBytes: disk.files.usedBytes + action.amount,
      copiesOnWrite: action.choice < 0.5,
      refused: () => activeFaults(cluster).tookEffect(action),
    });
    activeFaults(cluster).undoLater(action, () => disk.relieve(action.number));
  },
  heal: undoFault,
};

/** Fails the `amount`th matching call. Healing cancels the failure if it has not happened yet. */
function failing(
  kind: string,
  matches: (call: FilesCall) => boolean,
  failure: (call: FilesCall, choice: number) => FilesFault = () => ({ kind: 'fail' }),
): Fault {
  return {
    kind,
    family: 'disk',
    everyMs: 8_000,
    draw: drawAction({ target: drawMachine, lastsMs: [2_000, 20_000], amount: (prng) => prng.integer(1, 8) }),
    inject: (cluster, action) => {
      const node = targetMachine(cluster, action.target);
      if (node === undefined) return;
      let left = action.amount;
      node.disk.trouble({
        holder: action.number,
        fault: (call) => {
          if (left === 0 || !matches(call)) return undefined;
          left--;
          if (left > 0) return undefined;
          activeFaults(cluster).tookEffect(action);
          return failure(call, action.choice);
        },
      });
      activeFaults(cluster).undoLater(action, () => node.disk.relieve(action.number));
    },
    heal: undoFault,
  };
}
