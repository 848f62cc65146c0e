/** The clocks of two leaders may differ by this much without being wrong (ms). */
const DIFFERENCE_MS_MAX = 30_000;

/**
 * `this.now` for an instance that last changed at `changedAtMs`. It stands still while the clock is slightly behind
 * that time. A larger gap means that one of the two is wrong, and waiting it out could freeze the instance for years.
 */
export function timeAfter(changedAtMs: number, clockMs: number): number {
  const now = Math.floor(clockMs);
  return changedAtMs - now > DIFFERENCE_MS_MAX ? now : Math.max(changedAtMs, now);
}
