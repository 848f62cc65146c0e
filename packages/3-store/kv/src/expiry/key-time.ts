import type { ClockOrigin } from '@flotilla/protocol/internal';
import type { GroupTime } from '../lease/lease.js';

/**
 * The clock by which the keys of a group expire. It starts at the group's time, and is logged
 * and advanced in the same way. But keys have no keep-alives that a stall could delay, so it also counts stalls, and
 * the downtime that the wall clocks of a majority show.
 */
export interface KeyTime extends GroupTime {
  /** Each wall clock is compared with its own origin, so the clocks need not agree. */
  readonly origins: readonly ClockOrigin[];
}

/**
 * The time of keys by the wall clock of one node. A node without an origin takes the latest, by which the least time
 * has passed. Without any origin, a wall clock shows nothing: -Infinity.
 */
export function timeByWallClock(origins: readonly ClockOrigin[], node: number, wallClockMs: number): number {
  if (origins.length === 0) return -Infinity;
  const own = origins.find((origin) => origin.node === node);
  return wallClockMs - (own?.wallClockMs ?? Math.max(...origins.map((origin) => origin.wallClockMs)));
}
