import { type Backoff, backoffMs as waitMs, type Runtime } from '@flotilla/runtime/internal';

export type { Backoff };

/** For requests that found no leader or a busy node. */
export const RETRY_BACKOFF: Backoff = { firstMs: 10, maxMs: 400 };

/** For failed dials. */
export const DIAL_BACKOFF: Backoff = { firstMs: 50, maxMs: 2_000 };

/** For watches that no replica could serve. */
export const WATCH_BACKOFF: Backoff = { firstMs: 20, maxMs: 2_000 };

/** The wait after consecutive failures (≥ 1), in ms. A random factor of 0.5 to 1.5 spreads the callers. */
export function backoffMs(runtime: Runtime, backoff: Backoff, failures: number): number {
  return waitMs(backoff, failures) * (0.5 + runtime.random());
}

/** The timeout of the nth attempt (≥ 1), in ms. It doubles four times at most. */
export function attemptLimitMs(firstMs: number, attempt: number): number {
  return firstMs * 2 ** Math.min(attempt - 1, 4);
}

const STEADY_FROM = 3;
const STEADY_TRIES = 12;

/**
 * The failures that count for the back-off of a request without a leader. The wait stays at 40 ms for about the time of
 * an election, because doubling it could double the time of a fail-over.
 */
export function leaderlessRounds(failures: number): number {
  return Math.max(Math.min(failures, STEADY_FROM), failures - STEADY_TRIES);
}

const LAST_RETRY_MS = 200;

/**
 * Extends a wait past the deadline if the retry would start just before it. An attempt that is in flight at the
 * deadline would turn a definite failure into an unknown outcome.
 */
export function skipLateRetry(pauseMs: number, leftMs: number, timeoutMs: number): number {
  return leftMs - pauseMs < Math.min(LAST_RETRY_MS, timeoutMs / 10) ? leftMs + timeoutMs : pauseMs;
}
