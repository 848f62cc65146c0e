import type { Runtime, Timer } from '@flotilla/runtime';

/** The longest time that a message waits for another one to the same peer, in ms. */
export const SEND_DELAY_MS = 5;
/** A node is busy after this many sends in a row, each within `SEND_DELAY_MS` of the one before. */
export const BUSY_SENDS = 32;

/**
 * Decides whether messages that no proposal waits for may wait for the next frame to their peer. Alone, they would
 * double the frames of a put. They wait only on a busy node, where that frame is about to follow.
 */
export class DelayedSend {
  readonly #runtime: Runtime;
  readonly #fellDue: () => void;
  #timer: Timer | undefined;
  #isDue = false;
  #sentAt = 0;
  #sends = 0;

  /** @param fellDue Must bring about a call of `mayWait`. */
  constructor(runtime: Runtime, fellDue: () => void) {
    this.#runtime = runtime;
    this.#fellDue = fellDue;
  }

  /** Something was sent that could not wait. */
  sent(): void {
    const now = this.#runtime.now();
    this.#sends = now - this.#sentAt <= SEND_DELAY_MS ? Math.min(this.#sends + 1, BUSY_SENDS) : 1;
    this.#sentAt = now;
  }

  /** Whether the messages that can wait stay. If so, `fellDue` follows within `SEND_DELAY_MS`. */
  mayWait(): boolean {
    const wasDue = this.#isDue;
    this.#isDue = false;
    if (wasDue || this.#sends < BUSY_SENDS) return false;
    this.#timer ??= this.#runtime.setTimer(SEND_DELAY_MS, () => {
      this.#timer = undefined;
      this.#isDue = true;
      this.#fellDue();
    });
    return true;
  }

  /** Nothing waits until the node is busy again. */
  end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#sends = 0;
  }
}
