import { checkTimes, type History } from '../history/operation.js';
import type { Model } from '../model/model.js';
import type { CheckOptions } from './budget.js';
import { RoundRobin } from './round-robin.js';
import type { Verdict } from './verdict.js';

/**
 * Checks whether a history is linearizable: whether there is an order of its operations that the sequential model
 * accepts, in which each operation takes effect at one instant between its call and its return.
 *
 * @throws {MalformedHistory} if the times of an operation are invalid
 * @throws {UnusableBudget}
 */
export function checkLinearizability<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
  options: CheckOptions = {},
): Verdict<Input, Output> {
  checkTimes(history);
  const rounds = new RoundRobin(model, history, options);
  while (rounds.slice() === 'running');
  return rounds.verdict();
}

/** Options for a check that does not block the event loop. */
export interface SlicedCheckOptions extends CheckOptions {
  /**
   * Called after each slice of some milliseconds. The check continues when the promise resolves. Return a macrotask,
   * such as `() => new Promise((resolve) => setTimeout(resolve))`.
   */
  readonly pause: () => Promise<void>;
  /** Ends the check. Undecided partitions are then unknown, with the reason `aborted`. */
  readonly signal?: AbortSignal;
}

/**
 * Like `checkLinearizability`, but in slices. An abort is not an error: the verdict contains everything decided so far.
 *
 * @throws {MalformedHistory} if the times of an operation are invalid
 * @throws {UnusableBudget}
 */
export async function checkLinearizabilityInSlices<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
  options: SlicedCheckOptions,
): Promise<Verdict<Input, Output>> {
  checkTimes(history);
  const rounds = new RoundRobin(model, history, options);
  while (options.signal?.aborted !== true && rounds.slice() === 'running') await options.pause();
  if (options.signal?.aborted === true) rounds.abort();
  return rounds.verdict();
}
