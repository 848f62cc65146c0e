/**
 * Lets the machines of one member pass their checks together, or not at all. A database that passed alone would
 * migrate its tenants for a release that never serves.
 */
export class JointVerdict {
  /** The first one. */
  refusal: Error | undefined;
  readonly machines: readonly string[];
  readonly #waiting: Set<string>;
  readonly #verdict = Promise.withResolvers<void>();

  constructor(machines: Iterable<string>) {
    this.machines = [...machines];
    this.#waiting = new Set(this.machines);
    // A member with one machine has nobody who waits.
    this.#verdict.promise.catch(() => undefined);
  }

  /** Resolves once all have passed. Rejects with the first refusal. */
  pass(machine: string): Promise<void> {
    this.#waiting.delete(machine);
    if (this.#waiting.size === 0) this.#verdict.resolve();
    return this.#verdict.promise;
  }

  refuse(error: Error): void {
    this.#verdict.reject((this.refusal ??= error));
  }
}
