import type { Runtime, Timer } from '@flotilla/runtime';

/** The longest delay of a tick while the loop lags behind its input, in ticks. */
const TICKS_LATE_MAX = 4;

/** The one timer that ticks all groups of a loop. Missed ticks are skipped. */
export class LoopTicks {
  readonly #runtime: Runtime;
  readonly #tickMs: number;
  readonly #onDue: () => void;
  #timer: Timer | undefined;
  #dueAt: number | undefined;

  constructor(runtime: Runtime, tickMs: number, onDue: () => void) {
    this.#runtime = runtime;
    this.#tickMs = tickMs;
    this.#onDue = onDue;
  }

  /** Whether a tick is due and was not taken yet. */
  get isDue(): boolean {
    return this.#dueAt !== undefined;
  }

  /** Sets the timer, unless it runs, or a tick is due. */
  arm(): void {
    if (this.#timer !== undefined || this.#dueAt !== undefined) return;
    this.#timer = this.#runtime.setTimer(this.#tickMs, () => {
      this.#timer = undefined;
      this.#dueAt = this.#runtime.now();
      this.#onDue();
    });
  }

  /**
   * Takes the tick that is due. If the loop lags behind its input, unread messages may prevent an election. The tick
   * then waits for them, for at most `TICKS_LATE_MAX` ticks.
   */
  take(lags: boolean): boolean {
    if (this.#dueAt === undefined) return false;
    if (lags && this.#runtime.now() - this.#dueAt < TICKS_LATE_MAX * this.#tickMs) return false;
    this.#dueAt = undefined;
    return true;
  }

  /** Stops ticking until the next `arm`. */
  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#dueAt = undefined;
  }
}
