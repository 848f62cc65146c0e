import type { Runtime } from '@flotilla/runtime';

/**
 * A clock that also counts the time for which the machine was suspended, in ms. The monotonic clock of Linux stands
 * still meanwhile (clock_gettime(2)), and the wall clock shows it. A wall clock that is set forward looks the same; one
 * that is set back is not followed.
 */
export function wakingClock(runtime: Pick<Runtime, 'now' | 'wallClock'>): () => number {
  let seenMs = runtime.now();
  let seenWallMs = runtime.wallClock();
  let addedMs = 0;
  return () => {
    const nowMs = runtime.now();
    const wallMs = runtime.wallClock();
    // Clocks are rounded to a millisecond each.
    const missedMs = wallMs - seenWallMs - (nowMs - seenMs);
    if (missedMs > 2) addedMs += missedMs;
    seenMs = nowMs;
    seenWallMs = wallMs;
    return nowMs + addedMs;
  };
}
