/** Buckets per doubling: a percentile is at most 2.2 % too high. */
const STEPS = 32;

/** The requests that took at most `upToMs`, and more than half of that. */
export interface LatencyBucket {
  readonly upToMs: number;
  readonly count: number;
}

/** Counts latencies, in memory that does not grow with their number. */
export class Latencies {
  /** By step: those up to 2^(step / STEPS) ms. */
  readonly #counts = new Map<number, number>();
  #count = 0;
  #worstMs = 0;

  get count(): number {
    return this.#count;
  }

  add(ms: number): void {
    const step = Math.ceil(STEPS * Math.log2(Math.max(ms, 0.001)));
    this.#counts.set(step, (this.#counts.get(step) ?? 0) + 1);
    this.#count++;
    this.#worstMs = Math.max(this.#worstMs, ms);
  }

  /** The time within which this share of the requests was answered, in ms. 0 without requests. */
  percentile(share: number): number {
    let seen = 0;
    for (const [step, count] of this.#ascending()) {
      seen += count;
      if (seen >= share * this.#count) return Math.min(2 ** (step / STEPS), this.#worstMs);
    }
    return 0;
  }

  /** One bucket per doubling, from the fastest request to the slowest. */
  histogram(): readonly LatencyBucket[] {
    const counts: (number | undefined)[] = [];
    const steps = this.#ascending();
    const first = Math.ceil((steps[0]?.[0] ?? 0) / STEPS);
    for (const [step, count] of steps) {
      const at = Math.ceil(step / STEPS) - first;
      counts[at] = (counts[at] ?? 0) + count;
    }
    return Array.from(counts, (count, at) => ({ upToMs: 2 ** (first + at), count: count ?? 0 }));
  }

  #ascending(): readonly (readonly [step: number, count: number])[] {
    return [...this.#counts].sort(([a], [b]) => a - b);
  }
}
