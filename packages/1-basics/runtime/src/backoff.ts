/** Waits between attempts: each is twice the one before. */
export interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** More doublings would leave the range of exact numbers. */
const DOUBLINGS_MAX = 30;

/** The wait after consecutive failures (≥ 1), in ms. Competing callers multiply it by a random factor. */
export function backoffMs({ firstMs, maxMs }: Backoff, failures: number): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(Math.max(failures - 1, 0), DOUBLINGS_MAX));
}
