import type { Runtime, Timer } from '@flotilla/runtime';

/** The longest time that a message waits for another one to the same peer, in ms. */
export const SEND_DELAY_MS = 5;
/** A node is busy after this many sends in a row, each within `SEND_DELAY_MS` of the one before. */
export const BUSY_SENDS = 32;

/**
 * Delays messages that no proposal waits for, until the next frame to their peer. Sent alone, they would double the
 * frames of a put. They wait only on a busy node, where that frame is about to follow.
 */
export class DelayedSend {
  readonly #runtime: Runtime;
  readonly #onDue: () => void;
  #timer: Timer | undefined;
  #isDue = false;
  #sentAt = 0;
  #sends = 0;

  /** @param onDue Must cause a call of `mayWait`. */
  constructor(runtime: Runtime, onDue: () => void) {
    this.#runtime = runtime;
    this.#onDue = onDue;
  }

  /** Records an urgent send. */
  sent(): void {
    const now = this.#runtime.now();
    this.#sends = now - this.#sentAt <= SEND_DELAY_MS ? Math.min(this.#sends + 1, BUSY_SENDS) : 1;
    this.#sentAt = now;
  }

  /** Whether to hold back the messages that can wait. If so, `onDue` follows within `SEND_DELAY_MS`. */
  mayWait(): boolean {
    const wasDue = this.#isDue;
    this.#isDue = false;
    if (wasDue || this.#sends < BUSY_SENDS) return false;
    this.#timer ??= this.#runtime.setTimer(SEND_DELAY_MS, () => {
      this.#timer = undefined;
      this.#isDue = true;
      this.#onDue();
    });
    return true;
  }

  /** Stops delaying messages until the node is busy again. */
  end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#sends = 0;
  }
}
