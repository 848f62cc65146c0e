import type { Runtime, Timer } from '@flotilla/runtime';

/** Bounds of the interval between two ticks, in ms. Work that is due within the shorter one is done together. */
const TICK_MS_MIN = 20;
const TICK_MS_MAX = 200;
/** A tick that is later than this means that the node was paused or its clock jumped, in ms. */
const LATE_MS = 50;

/**
 * The time in which this node was running, in ms. A pause does not count against leases, since keep-alives were waiting
 * unread, and neither does a jump of the clock, which looks the same. Both show as late ticks, so the ticks never stop
 * once the time was read.
 */
export class RunningTime {
  readonly #runtime: Runtime;
  readonly #ticked: () => void;
  #timer: Timer | undefined;
  /** When the next tick is due, by the runtime's clock. */
  #tickAt = Infinity;
  #pausedMs = 0;
  #isStopped = false;

  constructor(runtime: Runtime, ticked: () => void) {
    this.#runtime = runtime;
    this.#ticked = ticked;
  }

  now(): number {
    if (this.#timer === undefined) this.#tickIn(TICK_MS_MAX);
    const now = this.#runtime.now();
    const lateMs = now - this.#tickAt;
    if (lateMs > LATE_MS) {
      this.#pausedMs += lateMs;
      this.#tickAt = now;
    }
    return now - this.#pausedMs;
  }

  /** Schedules a tick no later than `time`. */
  scheduleTick(time: number): void {
    if (time !== Infinity) this.#tickIn(Math.min(Math.max(time - this.now(), TICK_MS_MIN), TICK_MS_MAX));
  }

  #tickIn(delayMs: number): void {
    const tickAt = this.#runtime.now() + delayMs;
    if (tickAt >= this.#tickAt || this.#isStopped) return;
    this.#timer?.cancel();
    this.#tickAt = tickAt;
    this.#timer = this.#runtime.setTimer(delayMs, () => this.#tick());
  }

  #tick(): void {
    this.now();
    this.#tickAt = Infinity;
    this.#tickIn(TICK_MS_MAX);
    this.#ticked();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}
