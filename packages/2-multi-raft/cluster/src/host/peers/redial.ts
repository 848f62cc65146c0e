import { backoffMs, type Runtime, type Timer } from '@flotilla/runtime/internal';

/** The first and the longest pause between two dials. */
interface Pauses {
  readonly firstMs: number;
  readonly maxMs: number;
}

const PAUSES: Pauses = { firstMs: 50, maxMs: 1_000 };

/**
 * Redials until it is stopped, with exponential backoff. The waits have jitter, so that nodes that lost each other at
 * the same time do not redial at the same time.
 */
export class Redial {
  readonly #runtime: Runtime;
  readonly #dial: () => Promise<void>;
  readonly #pauses: Pauses;
  #timer: Timer | undefined;
  #dialling = false;
  #stopped = true;
  #failures = 0;

  /** `dial` settles when the dial was answered or refused; it must not reject. */
  constructor(runtime: Runtime, dial: () => Promise<void>, pauses: Pauses = PAUSES) {
    this.#runtime = runtime;
    this.#dial = dial;
    this.#pauses = pauses;
  }

  /** Begins after `delayMs`. Does nothing while running. */
  start(delayMs: number): void {
    if (!this.#stopped) return;
    this.#stopped = false;
    this.#failures = 0;
    this.#schedule(delayMs);
  }

  /** Dials now and resets the backoff, unless a dial is in flight or not needed. */
  dialNow(): void {
    if (this.#stopped || this.#dialling) return;
    this.#failures = 0;
    this.#timer?.cancel();
    this.#schedule(0);
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #schedule(delayMs: number): void {
    this.#timer = this.#runtime.setTimer(delayMs, () => {
      this.#timer = undefined;
      if (this.#dialling) {
        this.#schedule(this.#nextDelayMs());
        return;
      }
      this.#dialling = true;
      void this.#dial().then(() => {
        this.#dialling = false;
        if (!this.#stopped && this.#timer === undefined) this.#schedule(this.#nextDelayMs());
      });
    });
  }

  #nextDelayMs(): number {
    this.#failures += 1;
    return backoffMs(this.#pauses, this.#failures) * (0.5 + this.#runtime.random() / 2);
  }
}
