import type { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';

/** Beyond this many tenants, the oldest failures are forgotten. */
const FAILURES_MAX = 10_000;
/** A migration is tried again after this many times as long as it took, and at least after a second. */
const PAUSE = { perAttempt: 10, leastMs: 1_000 };

/** The stamp of a tenant, or 0, and the schema that it should get. */
interface Attempt {
  readonly stamp: number;
  readonly schema: number;
}

interface Failure extends Attempt {
  readonly error: FlotillaError;
  readonly retryAt: number;
}

/** The tenants for which a migration has failed on this member. Their calls do not all run it again. */
export class FailedMigrations {
  readonly #runtime: Runtime;
  readonly #failures = new Map<string, Failure>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** @param begunAt When the attempt began */
  note(key: string, attempt: Attempt, error: FlotillaError, begunAt: number): void {
    const now = this.#runtime.now();
    this.#failures.delete(key);
    this.#failures.set(key, {
      ...attempt,
      error,
      retryAt: now + Math.max(PAUSE.leastMs, PAUSE.perAttempt * (now - begunAt)),
    });
    if (this.#failures.size > FAILURES_MAX) this.#failures.delete(this.#failures.keys().next().value as string);
  }

  /** @throws {FlotillaError} the error of the last attempt, unless another is due */
  checkDue(key: string, { stamp, schema }: Attempt): void {
    const failure = this.#failures.get(key);
    if (failure?.stamp === stamp && failure.schema === schema && this.#runtime.now() < failure.retryAt)
      throw failure.error;
  }

  /** Those that still fail as far as is known. It forgets the others. */
  current(isOpen: (key: string, attempt: Attempt) => boolean): (readonly [key: string, error: FlotillaError])[] {
    for (const [key, failure] of this.#failures) if (!isOpen(key, failure)) this.#failures.delete(key);
    return Array.from(this.#failures, ([key, { error }]) => [key, error]);
  }
}
