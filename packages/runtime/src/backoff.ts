/** Waits between attempts: each is twice the one before. */
export interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** More doublings would leave the range of exact numbers. */
const DOUBLINGS_MAX = 30;

/**
 * The wait after so many failures in a row (≥ 1), in ms. Callers that compete for something multiply it by a random
 * factor.
 */
export function backoffMs({ firstMs, maxMs }: Backoff, failures: number): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(Math.max(failures - 1, 0), DOUBLINGS_MAX));
}
