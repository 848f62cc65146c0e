import { isFlotillaError } from '@flotilla/errors';
import type { VirtualWorld } from '@flotilla/runtime/virtual';
import type { RunChecker } from './run-checker.js';

/** Interval between full checks, which also poll the status of all nodes (virtual ms). */
const CHECK_MS = 2_000;
/** Polling interval while waiting for the cluster, in virtual ms. */
const POLL_MS = 500;

/** The time limit of a wait, and what exceeding it means. */
export interface Wait {
  /** In virtual ms. */
  readonly withinMs: number;
  /** The violation that a timeout causes. */
  readonly otherwise: 'stuck' | 'liveness';
  /** Returns a reason why the timeout is acceptable, if there is one. */
  readonly excuse?: () => string | undefined;
}

/** A wait timed out for an acceptable reason. */
export class ExcusedTimeout extends Error {
  override readonly name = 'ExcusedTimeout';
}

/** Advances virtual time in small steps, with full checks between them. */
export class RunDriver {
  readonly #world: VirtualWorld;
  readonly #checker: RunChecker;
  readonly #beforeCheck: () => void;
  #checkAtMs = 0;

  /** @param beforeCheck Called before full checks. */
  constructor(world: VirtualWorld, checker: RunChecker, beforeCheck: () => void) {
    this.#world = world;
    this.#checker = checker;
    this.#beforeCheck = beforeCheck;
  }

  /** @throws {RunEnded} at the first violation */
  async advance(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= POLL_MS) {
      await this.#world.advance(Math.min(left, POLL_MS));
      this.#checker.endIfViolated();
      if (this.#world.now() >= this.#checkAtMs) this.check();
    }
  }

  /** Runs all full checks now. @throws {RunEnded} after a violation */
  check(): void {
    this.#checkAtMs = this.#world.now() + CHECK_MS;
    this.#beforeCheck();
    this.#checker.check();
  }

  /** Advances time until `why` returns undefined. @throws {RunEnded | ExcusedTimeout} */
  async until(why: () => string | undefined, wait: Wait): Promise<void> {
    const endMs = this.#world.now() + wait.withinMs;
    for (let reason = why(); reason !== undefined; reason = why()) {
      if (this.#world.now() >= endMs) this.#failed(wait, `after ${wait.withinMs} virtual ms: ${reason}`);
      await this.advance(POLL_MS);
    }
    this.#checker.endIfViolated();
  }

  #failed({ otherwise, excuse }: Wait, message: string): void {
    const excused = excuse?.();
    if (excused !== undefined) throw new ExcusedTimeout(excused);
    this.#checker.violated({ invariant: otherwise, message });
  }

  /** Advances time until the work is done. A refusal by the cluster is a violation. @throws {RunEnded | ExcusedTimeout} */
  async settle(what: string, work: Promise<unknown>, wait: Wait): Promise<void> {
    const outcome: { isOver: boolean; error: unknown } = { isOver: false, error: undefined };
    work.then(
      () => {
        outcome.isOver = true;
      },
      (error: unknown) => {
        outcome.isOver = true;
        outcome.error = error ?? new Error(`${what} failed without a reason`);
      },
    );
    await this.until(() => (outcome.isOver ? undefined : `still waiting for ${what}`), wait);
    const { error } = outcome;
    if (error === undefined) return;
    if (isFlotillaError(error) && error.code !== 'Internal')
      this.#failed(wait, `${what}: ${error.code}: ${error.message}`);
    else this.#checker.caught(error);
    this.#checker.endIfViolated();
  }
}
