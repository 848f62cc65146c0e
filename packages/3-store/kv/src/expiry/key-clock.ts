import type { ClockOrigin } from '@flotilla/protocol/internal';
import { timeByWallClock } from './key-time.js';

/** The leader reads the wall clocks again once its own has moved this far against its running time, in ms. */
export const CLOCK_TOLERANCE_MS = 50;

/** The wall clocks of a group's replicas at one moment. */
export interface ClockReadings {
  /** That moment, in the leader's running time. */
  readonly now: number;
  readonly voters: readonly number[];
  /** By node, the leader included. A round trip lies between the bounds. */
  readonly clocks: ReadonlyMap<number, { readonly lowMs: number; readonly highMs: number }>;
}

/**
 * The time of a group's keys (see `KeyTime`) during one term of this node's leadership.
 *
 * A deadline that was counted from a clock that lags would come early when the clock catches up. So deadlines are
 * counted only while the clock is confirmed, and each confirmation gives up the time that it could not prove: it sets
 * new origins, by which no wall clock is ahead.
 */
export class KeyClock {
  readonly #node: number;
  /** The time of keys minus the running time. */
  #offset: number;
  #origins: readonly ClockOrigin[];
  /** The wall clock minus the running time, at the last confirmation. */
  #skew: number | undefined;
  /** This node's latest origin in this term. A wall clock that is set back and then corrected has seen no downtime. */
  #ownOriginMs = -Infinity;

  /** @param offset - The time of keys that this replica can prove, minus its running time */
  constructor(node: number, offset: number, origins: readonly ClockOrigin[]) {
    this.#node = node;
    this.#offset = offset;
    this.#origins = origins;
  }

  /** The time as it is logged: in whole ms, and never ahead. */
  timeAt(now: number): number {
    return Math.max(1, Math.floor(now + this.#offset));
  }

  /** False at first, and after a long pause, a suspended machine, or a step of the wall clock. */
  isConfirmed(now: number, wallClockMs: number): boolean {
    return this.#skew !== undefined && Math.abs(wallClockMs - now - this.#skew) <= CLOCK_TOLERANCE_MS;
  }

  /** How much more time the voters that have not answered could prove, in ms. */
  undecidedMs(readings: ClockReadings): number {
    return this.#provenTime(readings, Infinity) - this.#provenTime(readings, -Infinity);
  }

  /**
   * Catches up with the wall clocks.
   *
   * @param log - Proposes the new origins, and returns whether it could. They must precede all later deadlines
   */
  confirm(readings: ClockReadings, log: (origins: readonly ClockOrigin[]) => boolean): void {
    const { now, clocks } = readings;
    this.#offset = this.#provenTime(readings, -Infinity) - now;
    const originOf = (wallClockMs: number): number =>
      Math.max(0, Math.ceil(wallClockMs + CLOCK_TOLERANCE_MS - this.timeAt(now)));
    const origins = Array.from(clocks, ([node, { highMs }]) => ({ node, wallClockMs: originOf(highMs) }));
    if (!log(origins)) return;
    const ownMs = this.#ownWallClock(readings);
    // At a first confirmation, the wall clock may be behind the origin of an earlier term.
    const before = this.#origins.find(({ node }) => node === this.#node)?.wallClockMs ?? -Infinity;
    this.#ownOriginMs = Math.max(this.#ownOriginMs, before, originOf(ownMs));
    this.#origins = origins;
    this.#skew = ownMs - now;
  }

  /** The latest time that a majority of the voters has reached. @param unknown - The time of those without a reading */
  #provenTime(readings: ClockReadings, unknown: number): number {
    const { now, voters, clocks } = readings;
    const timeOf = (node: number): number => {
      const clock = clocks.get(node);
      return clock === undefined ? unknown : timeByWallClock(this.#origins, node, clock.lowMs);
    };
    const byMajority = voters.map(timeOf).sort((a, b) => b - a)[Math.floor(voters.length / 2)] ?? -Infinity;
    // After a change of members, a majority may lack origins, and its clocks may be ahead of the one whose origin it
    // takes. So a node with its own origin must show the time too, unless the only one is gone, as after a restore.
    const withOrigin = this.#origins
      .map(({ node }) => node)
      .filter((node) => clocks.has(node) || voters.includes(node));
    const isOnlyOriginGone = this.#origins.length === 1 && withOrigin.length === 0;
    const byOwnOrigin = isOnlyOriginGone ? Infinity : Math.max(...withOrigin.map(timeOf));
    // Within its term, the leader has counted deadlines unless its own wall clock showed a gap.
    const byLeader = this.#ownWallClock(readings) - this.#ownOriginMs;
    return Math.max(now + this.#offset, Math.min(byMajority, byOwnOrigin, byLeader));
  }

  #ownWallClock({ clocks }: ClockReadings): number {
    return clocks.get(this.#node)?.lowMs ?? 0;
  }
}
