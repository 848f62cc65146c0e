import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import { violated } from '../invariants/invariant.js';
import { callText, type DrawnCall, type Outcome, outcomeText } from './call-outcome.js';

interface Failures {
  readonly count: number;
  readonly call: DrawnCall;
  readonly outcome: Outcome;
}

/**
 * Finds the commands and queries that never succeed: they are broken, or their arguments test nothing. It also counts
 * lost messages.
 */
export class CallTally {
  /** How many messages went nowhere, by `machine.command`. */
  readonly undelivered: Map<string, number> = new Map();
  readonly #succeeded = new Set<string>();
  readonly #failures = new Map<string, Failures>();

  count(machine: string, call: DrawnCall, outcome: Outcome): void {
    const name = machine === DEFAULT_MACHINE ? call.name : `${machine}.${call.name}`;
    if (!outcome.isThrown) this.#succeeded.add(name);
    else this.#failures.set(name, { count: (this.#failures.get(name)?.count ?? 0) + 1, call, outcome });
  }

  countUndelivered(message: string): void {
    this.undelivered.set(message, (this.undelivered.get(message) ?? 0) + 1);
  }

  /** @throws {InvariantViolation} */
  check(counts: (last: Outcome) => boolean = () => true): void {
    for (const [name, { count, call, outcome }] of this.#failures) {
      if (this.#succeeded.has(name) || !counts(outcome)) continue;
      const last = `The last time, ${callText(call)} ${outcomeText(outcome)}`;
      violated(
        'never-succeeds',
        `${name} threw in all of its ${count} calls. ${last}. Correct it, or its arguments in calls.`,
      );
    }
  }
}
