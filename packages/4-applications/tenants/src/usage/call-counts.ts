/** The calls of one tenant, and the time for which they ran. */
export interface Counted {
  calls: number;
  runMs: number;
}

/**
 * Counts calls by tenant in bounded memory, as Misra and Gries do. The counts are exact for up to twice `kept` tenants.
 * Beyond that, a count is too low by at most the total of all tenants divided by `kept`.
 */
export class CallCounts {
  readonly #by: keyof Counted;
  readonly #kept: number;
  /** `credit` is the figure that decides, less what each eviction has taken from it. */
  readonly #tenants = new Map<string, Counted & { credit: number }>();

  /** @param by The figure that decides which tenants are kept */
  constructor(by: keyof Counted, kept: number) {
    this.#by = by;
    this.#kept = kept;
  }

  add(key: string, runMs: number): void {
    let counted = this.#tenants.get(key);
    if (counted === undefined) {
      if (this.#tenants.size >= 2 * this.#kept) this.#evict();
      this.#tenants.set(key, (counted = { calls: 0, runMs: 0, credit: 0 }));
    }
    counted.calls++;
    counted.runMs += runMs;
    counted.credit += this.#by === 'calls' ? 1 : runMs;
  }

  of(key: string): Counted {
    const { calls = 0, runMs = 0 } = this.#tenants.get(key) ?? {};
    return { calls, runMs };
  }

  /** The keys of the tenants, the busiest first. */
  busiest(): string[] {
    return [...this.#tenants].sort(([, a], [, b]) => b[this.#by] - a[this.#by]).map(([key]) => key);
  }

  /** Evicts at least half. All lose the same credit, so a tenant that gets busy late can displace an early one. */
  #evict(): void {
    const median = Float64Array.from(this.#tenants.values(), ({ credit }) => credit).sort()[this.#kept - 1] as number;
    for (const [key, counted] of this.#tenants) if ((counted.credit -= median) <= 0) this.#tenants.delete(key);
  }
}
