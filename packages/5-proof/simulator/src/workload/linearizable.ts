import {
  checkLinearizability,
  type CheckOptions,
  drawText,
  type History,
  type Model,
  type Verdict,
} from '@flotilla/linearizability';
import { InvariantViolation } from '../invariants/invariant.js';

/** The result of `checkLinearizable`. */
export interface CheckedHistory<Input, Output> {
  readonly verdict: Verdict<Input, Output>;
  /** The keys whose histories the checker could not decide within its budget. */
  readonly undecided: readonly string[];
  /** Set if the history is not linearizable. Its message has a drawing of the operations. */
  readonly violation: InvariantViolation | undefined;
}

/** Checks a history key by key. */
export function checkLinearizable<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
  options: CheckOptions,
): CheckedHistory<Input, Output> {
  const verdict = checkLinearizability(model, history, options);
  const undecided = verdict.partitions.filter((each) => each.verdict === 'unknown').map(({ key }) => key ?? '');
  if (verdict.verdict !== 'not-linearizable') return { verdict, undecided, violation: undefined };
  const drawing = drawText(model, verdict, { operationsMax: 24, partitionsMax: 1 });
  return { verdict, undecided, violation: new InvariantViolation('linearizability', drawing) };
}
