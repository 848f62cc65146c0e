import { Heap } from './heap.js';
import { checkedDelay, type Runtime, type Timer } from './runtime.js';

/** A timer that is later than this was throttled by the host, in ms. */
const LATE_MS = 20;

class PromptTimer implements Timer {
  readonly dueMs: number;
  slot = -1;
  readonly #timers: Heap<PromptTimer>;
  readonly #host: Timer;
  #callback: (() => void) | undefined;

  constructor(timers: Heap<PromptTimer>, runtime: Runtime, delayMs: number, callback: () => void) {
    this.dueMs = runtime.now() + delayMs;
    this.#timers = timers;
    this.#callback = callback;
    this.#host = runtime.setTimer(delayMs, () => this.fire());
  }

  fire(): void {
    const callback = this.#callback;
    if (callback === undefined) return;
    this.cancel();
    callback();
  }

  cancel(): void {
    if (this.#callback === undefined) return;
    this.#callback = undefined;
    this.#host.cancel();
    this.#timers.remove(this);
  }
}

/**
 * Wraps a Runtime so that throttled timers fire earlier. Browsers run the timers of a background page once a second or
 * once a minute, but deliver messages and turns immediately. Any turn therefore also fires the timers that are late.
 */
export function promptTimers(runtime: Runtime): Runtime {
  const timers = new Heap<PromptTimer>((a, b) => a.dueMs < b.dueMs);
  const hurry = (): void => {
    const nowMs = runtime.now() - LATE_MS;
    while ((timers.peek()?.dueMs ?? Infinity) < nowMs) {
      const timer = timers.pop() as PromptTimer;
      runtime.nextTurn(() => timer.fire());
    }
  };
  return {
    now: () => runtime.now(),
    wallClock: () => runtime.wallClock(),
    setTimer(delayMs, callback) {
      const timer = new PromptTimer(timers, runtime, checkedDelay(delayMs), callback);
      timers.push(timer);
      return timer;
    },
    nextTurn(callback) {
      runtime.nextTurn(() => {
        hurry();
        callback();
      });
    },
    random: () => runtime.random(),
    randomBytes: (length) => runtime.randomBytes(length),
  };
}
