import type { Explanation } from '../search/search.js';
import { NEVER, type Timeline } from '../search/timeline.js';
import { blocksOf } from './blocks.js';
import { orderOf } from './order.js';
import type { UniqueWriteRole } from './role.js';

/**
 * Decides a history whose written values are all different, in time linear in what was read plus a sort. If it is not
 * linearizable, a binary search finds the culprit: it looks for the longest linearizable part of the history, in which
 * a call without a return may or may not take effect.
 */
export function decideUniqueWrites(roles: readonly UniqueWriteRole[], timeline: Timeline): Explanation {
  const whole = orderUntil(roles, timeline, NEVER);
  if (whole !== undefined) return { order: whole };
  let order: number[] = [];
  let passed = 0;
  let refused = timeline.returns.length - 1;
  while (passed < refused) {
    const middle = (passed + refused) >>> 1;
    const attempt = orderUntil(roles, timeline, timeline.return[timeline.returns[middle] as number] as number);
    if (attempt === undefined) refused = middle;
    else {
      passed = middle + 1;
      order = attempt;
    }
  }
  return { order, culprit: timeline.returns[refused] as number };
}

/** The order of everything that took effect before the return at `end`. */
function orderUntil(roles: readonly UniqueWriteRole[], timeline: Timeline, end: number): number[] | undefined {
  const isRequired = (operation: number) =>
    (timeline.return[operation] as number) <= end && timeline.return[operation] !== NEVER;
  const isPossible = (operation: number) => (timeline.call[operation] as number) < end;
  const blocks = blocksOf(roles, { isRequired, isPossible });
  if (blocks === undefined) return undefined;
  const until: Timeline = { ...timeline, return: timeline.return.map((at) => (at <= end ? at : NEVER)) };
  return orderOf(blocks, until);
}
