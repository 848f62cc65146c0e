import type { Runtime, Timer } from '@flotilla/runtime';

/** The longest time that a message waits for another one to the same peer, in ms. */
export const SEND_DELAY_MS = 5;
/** A node is busy after this many sends in a row, each within `SEND_DELAY_MS` of the one before. */
export const BUSY_SENDS = 32;
/** Each `SEND_DELAY_MS` of a pause cancels this many sends, so that one slow disk write does not end a busy time. */
const SENDS_PER_PAUSE = 2;
const SENDS_MAX = 2 * BUSY_SENDS;
const TIMER_RESOLUTION_MS = 1;

/** The messages for one peer. */
export interface DelayedBatch {
  /** When they must be sent at the latest. Undefined until they wait; reset it when they are sent. */
  dueAtMs: number | undefined;
}

/**
 * Delays messages that no proposal waits for, until the next frame to their peer. Sent alone, they would double the
 * frames of a put. They wait only on a busy node, where that frame is about to follow.
 */
export class DelayedSend {
  readonly #runtime: Runtime;
  readonly #onDue: () => void;
  #timer: Timer | undefined;
  #sentAt = 0;
  #sends = 0;

  /** @param onDue Must cause a call of `mayWait`. */
  constructor(runtime: Runtime, onDue: () => void) {
    this.#runtime = runtime;
    this.#onDue = onDue;
  }

  get isBusy(): boolean {
    return this.#sends >= BUSY_SENDS;
  }

  /** Records an urgent send. */
  sent(): void {
    const now = this.#runtime.now();
    const cancelled = SENDS_PER_PAUSE * Math.floor((now - this.#sentAt) / SEND_DELAY_MS);
    this.#sends = Math.min(Math.max(0, this.#sends - cancelled) + 1, SENDS_MAX);
    this.#sentAt = now;
  }

  /**
   * Whether to hold back a batch whose messages can all wait. If so, `onDue` follows by its deadline. Ask for the
   * batches in the order in which they began to wait.
   */
  mayWait(batch: DelayedBatch): boolean {
    if (!this.isBusy) return false;
    const now = this.#runtime.now();
    const leftMs = (batch.dueAtMs ??= now + SEND_DELAY_MS) - now;
    if (leftMs < TIMER_RESOLUTION_MS) return false;
    this.#timer ??= this.#runtime.setTimer(leftMs, () => {
      this.#timer = undefined;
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
