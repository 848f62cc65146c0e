import type { Command, StateMachine } from '@flotilla/cluster';
import type { Observer, ReplicaId } from '../observation/observation.js';
import { stateDigest } from './state-digest.js';

/** States are compared at every index that is a multiple of it: at the same ones on all replicas. */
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
  /** Index of the last command; undefined while only a snapshot knows it. */
  let last: number | undefined = 0;
  const digest = (index: number): void => {
    const at = replica();
    stateDigest(machine).then(
      (value) => observer.observe({ kind: 'state', replica: at, index, digest: value }),
      failed,
    );
  };
  const applyPart = (commands: readonly Command[]): readonly Uint8Array[] => {
    const results = apply(commands);
    observer.observe({ kind: 'applied', replica: replica(), commands, results });
    return results;
  };
  machine.apply = (commands) => {
    const results: Uint8Array[] = [];
    let from = 0;
    for (const [at, { index }] of commands.entries()) {
      const mark = index - 1 - ((index - 1) % DIGEST_EVERY);
      if (last !== undefined && mark > 0 && last <= mark) {
        if (at > from) results.push(...applyPart(commands.slice(from, at)));
        from = at;
        digest(mark);
      }
      last = index;
    }
    if (from === 0) return applyPart(commands);
    results.push(...applyPart(commands.slice(from)));
    return results;
  };
  machine.restore = async (chunks) => {
    await restore(chunks);
    last = undefined;
    observer.observe({ kind: 'restored', replica: replica() });
  };
  return machine;
}
