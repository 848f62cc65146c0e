/** Returns random numbers in [0, 1), uniformly distributed. */
export type RandomSource = () => number;

/** A time in ms, or a function that draws one. It must not be negative. */
export type Delay = number | ((random: RandomSource) => number);

/** A uniformly distributed delay in [minMs, maxMs). */
export function uniformDelay(minMs: number, maxMs: number): Delay {
  return (random) => minMs + (maxMs - minMs) * random();
}

/**
 * An exponentially distributed delay: at least `minMs`, on average `meanMs`, at most `maxMs`.
 *
 * Uses von Neumann's comparison method (1951), which needs no logarithm: its last digits differ between engines.
 */
export function exponentialDelay(
  meanMs: number,
  bounds: { readonly minMs?: number; readonly maxMs?: number } = {},
): Delay {
  const { minMs = 0, maxMs = Infinity } = bounds;
  return (random) => Math.min(maxMs, minMs + (meanMs - minMs) * exponential(random));
}

/**
 * A heavy-tailed delay in [minMs, maxMs): the bounded Pareto distribution with exponent 1. Half of the delays are below
 * about twice `minMs`, and one in a hundred is above about a hundred times `minMs`. Needs only a division.
 *
 * @throws {RangeError} unless 0 < minMs <= maxMs
 */
export function heavyTailedDelay(minMs: number, maxMs: number): Delay {
  if (!(minMs > 0 && minMs <= maxMs && maxMs < Infinity))
    throw new RangeError(`delays must satisfy 0 < minMs ≤ maxMs, got ${minMs} and ${maxMs}`);
  const span = 1 - minMs / maxMs;
  return (random) => minMs / (1 - random() * span);
}

/**
 * A random number with mean 1: the first value of a descending run of even length, plus the number of odd runs before
 * it.
 */
function exponential(random: RandomSource): number {
  for (let whole = 0; ; whole++) {
    const first = random();
    let last = first;
    let length = 1;
    for (;;) {
      const next = random();
      length++;
      if (next > last) break;
      last = next;
    }
    if (length % 2 === 0) return whole + first;
  }
}

/** Draws a delay in ms. @throws {RangeError} if it is negative or not finite */
export function drawDelay(delay: Delay, random: RandomSource): number {
  const ms = typeof delay === 'number' ? delay : delay(random);
  if (!(ms >= 0 && ms < Infinity)) throw new RangeError(`delay must be a number of milliseconds ≥ 0, got ${ms}`);
  return ms;
}
