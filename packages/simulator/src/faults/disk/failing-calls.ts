import type { FilesCall, FilesFault } from '@flotilla/storage/memory';
import type { Fault } from '../fault.js';
import { faultsInForce } from '../in-force/faults-in-force.js';
import { drawMachine, drawSpread, struckMachine } from '../targets.js';

const SECTOR_BYTES = 512;

/** A write fails, and nothing of it is on the disk. */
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

/** Fails the `amount`th matching call. Healing cancels the failure if it has not happened yet. */
function failing(
  kind: string,
  isMeant: (call: FilesCall) => boolean,
  failure: (call: FilesCall, choice: number) => FilesFault = () => ({ kind: 'fail' }),
): Fault {
  return {
    kind,
    family: 'disk',
    everyMs: 8_000,
    draw: (scope, prng) => ({
      target: drawMachine(scope, prng),
      durationMs: drawSpread(prng, 2_000, 20_000),
      amount: prng.integer(1, 8),
      choice: prng.float(),
    }),
    inject: (cluster, action) => {
      const node = struckMachine(cluster, action.target);
      if (node === undefined) return;
      let left = action.amount;
      node.disk.trouble({
        holder: action.number,
        fault: (call) => {
          if (left === 0 || !isMeant(call)) return undefined;
          left--;
          if (left > 0) return undefined;
          faultsInForce(cluster).tookEffect(action);
          return failure(call, action.choice);
        },
      });
      faultsInForce(cluster).undoLater(action, () => node.disk.relieve(action.number));
    },
    heal: (cluster, action) => faultsInForce(cluster).undo(action),
  };
}
