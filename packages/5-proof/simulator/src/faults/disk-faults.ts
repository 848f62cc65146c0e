import { SECTOR_BYTES } from '@flotilla/storage/internal';
import type { FilesCall, FilesFault, Survival } from '@flotilla/storage/memory';
import { drawLogUniform, isUpAndNotPaused, computerFault } from './define-fault.js';
import type { Fault } from './fault.js';

/** Faults of disk calls. None of them damages data that was durable. */
export const DISK_FAULTS: readonly Fault[] = [
  // A write fails without changing the disk.
  failing('failing-write', ({ operation }) => operation === 'writeAt'),
  // A write fails after some whole sectors were written, as the file contract allows.
  failing('short-write', isLargeWrite, ({ length }, choice) => {
    const sectors = Math.ceil(length / SECTOR_BYTES);
    return { kind: 'fail', afterBytes: SECTOR_BYTES * (1 + Math.floor(choice * (sectors - 1))) };
  }),
  // One sync fails and marks its data as clean, so later successful syncs prove nothing.
  failing('failing-sync', isSync),
  failing('failing-open', ({ operation }) => operation === 'open'),
  failing('failing-read', ({ operation }) => operation === 'readAt'),
  // Every call of a disk takes longer, up to a second.
  computerFault({
    kind: 'slow-disk',
    family: 'disk',
    everyMs: 10_000,
    lastsMs: [500, 20_000],
    amount: (prng) => drawLogUniform(prng, 2, 1_000),
    inject: (fault, node) => {
      const prng = fault.prng('slow');
      fault.addDiskFault(node, {
        fault: () => {
          fault.tookEffect();
          return { kind: 'wait', until: node.disk.later(fault.action.amount * prng.float()) };
        },
      });
    },
  }),
  // Writes and syncs hang until the fault is healed or the process ends.
  computerFault({
    kind: 'hanging-sync',
    family: 'disk',
    everyMs: 10_000,
    lastsMs: [200, 30_000],
    inject: (fault, node) => {
      const healed = Promise.withResolvers<void>();
      fault.addDiskFault(node, {
        fault: (call) => {
          if (call.operation !== 'writeAt' && !isSync(call)) return undefined;
          fault.tookEffect();
          // The completion runs in the process, which may be paused or dead by then.
          return { kind: 'wait', until: healed.promise.then(() => node.disk.later(0)) };
        },
        ended: healed.resolve,
      });
    },
  }),
  // A disk is nearly full for a while. In half of the cases the file system copies on write, so overwrites fail too.
  computerFault({
    kind: 'full-disk',
    family: 'disk',
    everyMs: 12_000,
    lastsMs: [1_000, 30_000],
    amount: (prng) => (prng.chance(0.5) ? 0 : drawLogUniform(prng, 512, 65_536)),
    inject: (fault, node) =>
      fault.addDiskFault(node, {
        capacityBytes: node.disk.usedBytes + fault.action.amount,
        copiesOnWrite: fault.action.choice < 0.5,
        refused: fault.tookEffect,
      }),
  }),
  // The power fails during a write, so that only some of its sectors reach the disk.
  computerFault({
    kind: 'torn-write',
    family: 'disk',
    everyMs: 8_000,
    lastsMs: [200, 10_000],
    when: isUpAndNotPaused,
    inject: (fault, node) => {
      const prng = fault.prng('torn');
      // The first sector survives, the second does not, and the rest survive at random.
      let sectors = 0;
      const torn: Survival = ({ what, count }) => {
        if (what !== 'sector' || ++sectors === 1) return count - 1;
        return sectors === 2 ? 0 : prng.integer(0, count);
      };
      fault.crashAtDiskCall(node, isLargeWrite, torn);
    },
  }),
];

/** Fails the `amount`th matching call. Healing cancels the failure if it has not happened yet. */
function failing(
  kind: string,
  matches: (call: FilesCall) => boolean,
  failure: (call: FilesCall, choice: number) => FilesFault = () => ({ kind: 'fail' }),
): Fault {
  return computerFault({
    kind,
    family: 'disk',
    everyMs: 8_000,
    lastsMs: [2_000, 20_000],
    amount: (prng) => prng.integer(1, 8),
    inject: (fault, node) => {
      let calls = 0;
      fault.addDiskFault(node, {
        fault: (call) => {
          if (!matches(call) || ++calls !== fault.action.amount) return undefined;
          fault.tookEffect();
          return failure(call, fault.action.choice);
        },
      });
    },
  });
}

function isLargeWrite({ operation, length }: FilesCall): boolean {
  return operation === 'writeAt' && length >= 2 * SECTOR_BYTES;
}

function isSync({ operation }: FilesCall): boolean {
  return operation === 'sync' || operation === 'syncFolder';
}
