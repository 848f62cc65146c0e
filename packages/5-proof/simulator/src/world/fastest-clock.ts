/**
 * A node notices a jump of its clock when a timer is late. A jump that ends before the next timer is due, or just
 * after, cannot be told from time that has passed (ms).
 */
const UNNOTICED_JUMP_MS = 250;

/**
 * A clock that always runs as fast as the fastest clock of a cluster, and never slower than true time. No node can have
 * measured more time between two moments than this clock.
 */
export class FastestClock {
  readonly #trueTime: () => number;
  #rate = 1;
  /** This clock's time minus the true time, at `#sinceMs`. */
  #aheadMs = 0;
  #sinceMs = 0;

  constructor(trueTime: () => number) {
    this.#trueTime = trueTime;
  }

  now(): number {
    const nowMs = this.#trueTime();
    return nowMs + this.#aheadMs + (nowMs - this.#sinceMs) * (this.#rate - 1);
  }

  /** Call it whenever the drift of a computer changes. */
  follow(computers: Iterable<{ readonly driftPpm: number }>): void {
    this.#aheadMs = this.now() - this.#trueTime();
    this.#sinceMs = this.#trueTime();
    this.#rate = 1 + Math.max(0, ...Array.from(computers, ({ driftPpm }) => driftPpm)) / 1_000_000;
  }

  /** The monotonic clock of a computer has jumped ahead. */
  jumped(ms: number): void {
    this.#aheadMs += Math.min(ms, UNNOTICED_JUMP_MS);
  }
}
