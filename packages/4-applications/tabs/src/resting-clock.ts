import type { Runtime, Timer } from '@flotilla/runtime';

interface PendingTimer {
  readonly dueMs: number;
  readonly callback: () => void;
  /** The timer of the real clock, unless this one rests. */
  armed?: Timer;
}

/**
 * A clock that stands still while nothing happens, and with it all heartbeats, keep-alives and timeouts. Raft needs
 * time only to make progress, so this is safe as long as reads do not rely on leases. Messages are still answered.
 */
export class RestingClock {
  readonly runtime: Runtime;
  readonly #real: Runtime;
  readonly #timers = new Set<PendingTimer>();
  /** The total of all rests that have ended, in ms. */
  #restedMs = 0;
  #restingSince: number | undefined;

  constructor(real: Runtime) {
    this.#real = real;
    this.runtime = {
      now: () => this.#now(),
      setTimer: (delayMs, callback) => this.#setTimer(delayMs, callback),
      wallClock: () => real.wallClock(),
      nextTurn: (callback) => real.nextTurn(callback),
      random: () => real.random(),
      randomBytes: (length) => real.randomBytes(length),
      memory: () => real.memory?.(),
    };
  }

  rest(): void {
    this.#restingSince ??= this.#real.now();
    for (const { armed } of this.#timers) armed?.cancel();
  }

  wake(): void {
    if (this.#restingSince === undefined) return;
    this.#restedMs += this.#real.now() - this.#restingSince;
    this.#restingSince = undefined;
    for (const timer of this.#timers) this.#arm(timer);
  }

  #now(): number {
    return (this.#restingSince ?? this.#real.now()) - this.#restedMs;
  }

  #setTimer(delayMs: number, callback: () => void): Timer {
    const timer: PendingTimer = { dueMs: this.#now() + delayMs, callback };
    if (this.#restingSince === undefined) this.#arm(timer);
    this.#timers.add(timer);
    return {
      cancel: () => {
        this.#timers.delete(timer);
        timer.armed?.cancel();
      },
    };
  }

  #arm(timer: PendingTimer): void {
    timer.armed = this.#real.setTimer(timer.dueMs - this.#now(), () => {
      this.#timers.delete(timer);
      timer.callback();
    });
  }
}
