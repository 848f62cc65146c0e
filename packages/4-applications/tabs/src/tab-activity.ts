import type { Runtime, Timer } from '@flotilla/runtime';
import { RestingClock } from './resting-clock.js';

/** A tab with work tells the others this often, in ms. */
const ANNOUNCE_MS = 1_000;
/** All tabs rest this long after the last announcement (ms): enough to replace a tab that hangs, and to compact. */
const REST_AFTER_MS = 13_000;
/** A browser's timers stand still while its computer sleeps, so a long wait looks at the wall clock this often (ms). */
const ALARM_STEP_MS = 10_000;

/**
 * Lets all tabs rest and wake together, so that none mistakes another's rest for a failure. Nothing needs a timer while
 * they rest: the state changes only by a call or by a timer of the machine, which both wake them, and the browser
 * passes on the locks of a tab that has gone.
 */
export class TabActivity {
  /** Its time passes only while some tab has work. */
  readonly runtime: Runtime;
  readonly #clock: RestingClock;
  readonly #real: Runtime;
  readonly #announce: () => void;
  #jobs = 0;
  #announcedAtMs = -Infinity;
  #nextAnnouncement: Timer | undefined;
  #rest: Timer | undefined;

  /** @param announce - Makes the other tabs call `stayAwake` */
  constructor(real: Runtime, announce: () => void) {
    this.#real = real;
    this.#announce = announce;
    this.#clock = new RestingClock(real);
    this.runtime = this.#clock.runtime;
  }

  /** Calls `work` at once, and keeps all tabs awake until it has ended. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    this.#jobs++;
    this.wakeAll();
    try {
      return await work();
    } finally {
      this.#jobs--;
    }
  }

  wakeAll(): void {
    // By the clock and not by the timer, which is late in a hidden or frozen tab.
    if (this.#real.now() < this.#announcedAtMs + ANNOUNCE_MS / 2) return;
    this.#announcedAtMs = this.#real.now();
    this.#nextAnnouncement?.cancel();
    this.#nextAnnouncement = this.#real.setTimer(ANNOUNCE_MS, () => {
      if (this.#jobs > 0) this.wakeAll();
    });
    this.stayAwake();
    this.#announce();
  }

  /** Wakes all tabs shortly before a time, in ms since 1970. */
  wakeAllAt(wallClockMs: number): Timer {
    let step: Timer | undefined;
    const wait = (): void => {
      const leftMs = wallClockMs - this.#real.wallClock();
      if (leftMs <= ANNOUNCE_MS) this.wakeAll();
      else if (leftMs < Infinity) step = this.#real.setTimer(Math.min(leftMs - ANNOUNCE_MS, ALARM_STEP_MS), wait);
    };
    wait();
    return { cancel: () => step?.cancel() };
  }

  /** Wakes this tab, or postpones its rest. */
  stayAwake(): void {
    this.#clock.wake();
    this.#rest?.cancel();
    this.#rest = this.#real.setTimer(REST_AFTER_MS, () => this.#clock.rest());
  }
}
