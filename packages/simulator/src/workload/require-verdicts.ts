import { violated } from '../invariants/invariant.js';
import type { Workload } from './workload.js';

/**
 * Fails a run in which the checker could not decide a history, since that history may hide any bug. Call it last, so
 * that it does not mask another violation.
 *
 * @throws {InvariantViolation} `undecided`
 */
export function requireVerdicts({ undecided }: Pick<Workload, 'undecided'>): void {
  if (undecided === 0) return;
  violated(
    'undecided',
    `the checker used up its steps before it could decide ${undecided} of the histories; ` +
      'use fewer clients, longer pauses or a shorter run',
  );
}
