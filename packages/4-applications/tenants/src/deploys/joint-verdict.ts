/**
 * Lets the databases of one member pass their checks together, or not at all. One that passed alone would migrate its
 * tenants for a release that never serves.
 */
export class JointVerdict {
  /** The first one. */
  refusal: Error | undefined;
  readonly databases: readonly string[];
  readonly #waiting: Set<string>;
  readonly #verdict = Promise.withResolvers<void>();

  constructor(databases: Iterable<string>) {
    this.databases = [...databases];
    this.#waiting = new Set(this.databases);
    // A member with one database has nobody who waits.
    this.#verdict.promise.catch(() => undefined);
  }

  /** Resolves once all have passed. Rejects with the first refusal. */
  pass(database: string): Promise<void> {
    this.#waiting.delete(database);
    if (this.#waiting.size === 0) this.#verdict.resolve();
    return this.#verdict.promise;
  }

  refuse(error: Error): void {
    this.#verdict.reject((this.refusal ??= error));
  }
}
