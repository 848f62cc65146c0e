/** Clocks that differ by less count as equal (ms). It covers a store that tells only whole seconds. */
const TOLERANCE_MS = 2_000;

/** What another clock showed at some time between a question and its answer. All in ms since 1970. */
export interface ClockReading {
  readonly theirs: number;
  /** By the own clock. */
  readonly askedAt: number;
  readonly answeredAt: number;
}

/**
 * What to add to the own clock, in ms, so that it agrees with the majority. In doubt the result is late, since a point
 * with too early a time could have the mistake that a restore is meant to undo.
 *
 * @param others The other members
 * @param store It decides if the votes are even
 */
export function clockOffsetMs(others: readonly ClockReading[], store: ClockReading | undefined): number {
  const votes = [0, ...others.map((reading) => offsetOf(reading, 0))];
  if (store !== undefined) votes.push(...Array.from({ length: 1 + (votes.length % 2) }, () => offsetOf(store, 1_000)));
  return votes.sort((a, b) => a - b)[Math.floor(votes.length / 2)] as number;
}

/** @param roundingMs How much the reading may have been rounded down */
function offsetOf({ theirs, askedAt, answeredAt }: ClockReading, roundingMs: number): number {
  const mayAgree = theirs > askedAt - TOLERANCE_MS && theirs < answeredAt + TOLERANCE_MS;
  return mayAgree ? 0 : theirs + roundingMs - askedAt;
}
