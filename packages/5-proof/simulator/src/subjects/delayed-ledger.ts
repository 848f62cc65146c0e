import type { Command, StateMachine } from '@flotilla/cluster';
import { invariant } from '@flotilla/errors';
import { delay, type Runtime } from '@flotilla/runtime';

/** Most commands take a few ms, and one in a hundred up to this long (virtual ms). */
const DELAY_MS_MAX = 2_000;

/**
 * Makes the `apply` of a ledger asynchronous: it pauses at random between the commands of a batch, so crashes come in
 * the middle of one. It throws if the host takes or replaces the state meanwhile.
 */
export function withDelays(ledger: StateMachine, runtime: Runtime): StateMachine {
  let isApplying = false;
  const checkAtRest = (call: string): void => invariant(!isApplying, `${call} was called in the middle of a batch`);
  const apply = ledger.apply.bind(ledger);
  ledger.apply = async (commands: readonly Command[]) => {
    checkAtRest('apply');
    isApplying = true;
    const results: Uint8Array[] = [];
    try {
      for (const command of commands) {
        results.push(...(await apply([command])));
        await delay(runtime, runtime.random() * (runtime.random() < 0.01 ? DELAY_MS_MAX : 10));
      }
    } finally {
      isApplying = false;
    }
    return results;
  };
  for (const name of ['snapshot', 'checkpoint', 'restore', 'fork', 'dropVshard'] as const) {
    const method = ledger[name]?.bind(ledger) as ((argument: unknown) => unknown) | undefined;
    if (method !== undefined) Object.assign(ledger, { [name]: (given: unknown) => (checkAtRest(name), method(given)) });
  }
  return ledger;
}
