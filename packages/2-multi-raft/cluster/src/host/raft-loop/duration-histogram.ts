/** Upper bounds of the buckets of durations, in seconds. */
const BOUNDS: readonly number[] = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** Counts durations by buckets. Adding one allocates nothing: the hot path does it for each request and write. */
export class DurationHistogram {
  /** A count for each bound, one for what is above all of them, and the sum. */
  readonly #numbers = new Float64Array(BOUNDS.length + 2);

  /** Adds a duration, in seconds. */
  add(seconds: number): void {
    const numbers = this.#numbers;
    let bucket = 0;
    while (bucket < BOUNDS.length && seconds > (BOUNDS[bucket] ?? 0)) bucket++;
    numbers[bucket] = (numbers[bucket] ?? 0) + 1;
    numbers[BOUNDS.length + 1] = (numbers[BOUNDS.length + 1] ?? 0) + seconds;
  }

  /** The sum of all durations, in seconds. */
  get sum(): number {
    return this.#numbers[BOUNDS.length + 1] ?? 0;
  }

  /** How many durations there are. */
  get count(): number {
    return this.buckets.at(-1)?.count ?? 0;
  }

  /** The cumulative count for each upper bound; the last bound is infinite. */
  get buckets(): readonly { readonly bound: number; readonly count: number }[] {
    let count = 0;
    return [...BOUNDS, Number.POSITIVE_INFINITY].map((bound, bucket) => {
      count += this.#numbers[bucket] ?? 0;
      return { bound, count };
    });
  }
}
