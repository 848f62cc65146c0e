import type { Runtime, Timer } from '@flotilla/runtime';

/** The timer fires at most this often in an interval. A check is therefore late by at most one such step. */
const STEPS = 32;

/** Something that is checked once in each interval. */
export interface Checked {
  check(): void;
}

/**
 * Checks many connections at a fixed interval with one timer. Each keeps the phase at which it was added, so a crowd
 * is not pinged all at once.
 */
export class IntervalChecks {
  readonly #runtime: Runtime;
  readonly #intervalMs: number;
  /** The time of each next check, earliest first. */
  readonly #dueAtMs = new Map<Checked, number>();
  #timer: Timer | undefined;

  constructor(runtime: Runtime, intervalMs: number) {
    this.#runtime = runtime;
    this.#intervalMs = intervalMs;
  }

  add(checked: Checked): void {
    this.#dueAtMs.set(checked, this.#runtime.now() + this.#intervalMs);
    if (this.#timer === undefined) this.#runIn(this.#intervalMs);
  }

  delete(checked: Checked): void {
    this.#dueAtMs.delete(checked);
    if (this.#dueAtMs.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #runIn(ms: number): void {
    this.#timer?.cancel();
    this.#timer = this.#runtime.setTimer(ms, () => this.#run());
  }

  #run(): void {
    const nowMs = this.#runtime.now();
    for (const [checked, dueAtMs] of this.#dueAtMs) {
      if (dueAtMs > nowMs) return this.#runIn(Math.max(dueAtMs - nowMs, this.#intervalMs / STEPS));
      // It moves to the end, where this loop meets it again and stops.
      this.#dueAtMs.delete(checked);
      this.add(checked);
      checked.check();
    }
  }
}
