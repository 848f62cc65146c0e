import { type Command, diskForksOf, isOnDisk, isThenable, type StateMachine } from '@flotilla/cluster/internal';
import type { Observer, ReplicaId } from '../observation/observation.js';

type Results = readonly Uint8Array[];

/** States are digested at every multiple of this index, which is the same on all replicas. */
const DIGEST_EVERY = 64;

/**
 * Reports a state machine's applies, restores and periodic digests to an observer. It patches the object instead of
 * wrapping it, because the node checks its class.
 */
export function observeStateMachine(
  machine: StateMachine,
  replica: () => ReplicaId,
  observer: Observer,
  failed: (error: unknown) => void,
): StateMachine {
  const apply = machine.apply.bind(machine);
  const restore = machine.restore.bind(machine);
  /** Index of the last command; undefined right after a restore, or a start from a checkpoint. */
  let last: number | undefined = isOnDisk(machine) ? undefined : 0;
  const digest = (index: number): void => {
    // Its snapshot reads files that go on changing, so it is compared only at rest.
    if ('runningAhead' in machine && machine.runningAhead !== undefined) return;
    // Each replica deletes at its own pace what has left in a split.
    if (diskForksOf(machine)?.hasLeftovers === true) return;
    const at = replica();
    stateDigest(machine).then(
      (value) => observer.observe({ kind: 'state', replica: at, index, digest: value }),
      failed,
    );
  };
  /** Applies the commands up to the next digest, and then the rest. */
  const applyParts = (commands: readonly Command[], earlier: Results): Results | PromiseLike<Results> => {
    let count = 0;
    for (const { index } of commands) {
      const mark = index - 1 - ((index - 1) % DIGEST_EVERY);
      if (last !== undefined && mark > 0 && last <= mark) {
        if (count > 0) break;
        digest(mark);
      }
      last = index;
      count++;
    }
    const part = count === commands.length ? commands : commands.slice(0, count);
    const goOn = (results: Results): Results | PromiseLike<Results> => {
      observer.observe({ kind: 'applied', replica: replica(), commands: part, results });
      const all = earlier.length === 0 ? results : [...earlier, ...results];
      return part === commands ? all : applyParts(commands.slice(count), all);
    };
    const results = apply(part);
    return isThenable(results) ? results.then(goOn) : goOn(results);
  };
  machine.apply = (commands) => applyParts(commands, []);
  machine.restore = async (chunks) => {
    await restore(chunks);
    last = undefined;
    observer.observe({ kind: 'restored', replica: replica() });
  };
  return machine;
}

const FNV_OFFSET = 0x811c_9dc5;
const FNV_PRIME = 0x0100_0193;

/**
 * Digests a snapshot of the current state, which is pinned synchronously. It uses FNV-1a, because a CRC is constant
 * over bytes that end in their own CRC.
 */
export async function stateDigest(machine: StateMachine): Promise<number> {
  const pinned = machine.snapshot();
  try {
    let digest = FNV_OFFSET;
    for await (const chunk of pinned.read()) {
      for (let at = 0; at < chunk.length; at++) digest = Math.imul(digest ^ (chunk[at] ?? 0), FNV_PRIME);
    }
    return digest >>> 0;
  } finally {
    pinned.release();
  }
}
