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
  readonly #stallMsMax: number;
  #timer: Timer | undefined;
  /** When the next tick is due, by the runtime's clock. */
  #tickAt = Infinity;
  /** The same moment by the wall clock. */
  #tickAtWallClock = Infinity;
  #pausedMs = 0;
  #last = -Infinity;
  #isStopped = false;

  /** @param stallMsMax - Pauses up to this long do count, if the wall clock shows that they were no jumps */
  constructor(runtime: Runtime, ticked: () => void, stallMsMax: number = 0) {
    this.#stallMsMax = stallMsMax;
    this.#runtime = runtime;
    this.#ticked = ticked;
  }

  /** Starts the ticks. Idempotent. */
  start(): void {
    if (this.#timer === undefined) this.#tickIn(TICK_MS_MAX);
  }

  /** It never goes back. The lease clock tells by the order of two readings whether it has renewed a lease. */
  now(): number {
    this.start();
    const now = this.#runtime.now();
    const lateMs = now - this.#tickAt;
    if (lateMs > LATE_MS) {
      const wallClock = this.#runtime.wallClock();
      const isStall = lateMs <= this.#stallMsMax && wallClock - this.#tickAtWallClock >= lateMs - LATE_MS;
      // An earlier reading may have counted the start of this pause.
      if (!isStall) this.#pausedMs = Math.min(this.#pausedMs + lateMs, now - this.#last);
      this.#tickAtWallClock = wallClock;
      this.#tickAt = now;
    }
    return (this.#last = Math.max(this.#last, now - this.#pausedMs));
  }

  /** The time that has not counted, as of the last call of `now`. */
  get pausedMs(): number {
    return this.#pausedMs;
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
    this.#tickAtWallClock = this.#runtime.wallClock() + delayMs;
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
