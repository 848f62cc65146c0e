import { setImmediate } from 'node:timers';

/** A larger write takes long enough to be worth another thread. */
const BYTES_MAX = 128 * 1024;
/** Writes block only while their average time is below this. */
const AVERAGE_MS_MAX = 1;
/** Weight of the newest write in the average. A single write of 16 ms ends the blocking. */
const WEIGHT = 1 / 16;

/**
 * Decides which durable writes are made on the event loop. On a fast disk, the way to the thread pool and back costs
 * more CPU time than the write itself. A disk counts as slow until its writes have shown otherwise.
 */
export class BlockingWrites {
  #averageMs = 2 * AVERAGE_MS_MAX;
  #hasBlocked = false;
  readonly #turnEnded = (): void => {
    this.#hasBlocked = false;
  };

  /** Whether this write may block. Only one per turn may, or a series of them would starve sockets and timers. */
  admit(bytes: number): boolean {
    if (this.#hasBlocked || bytes > BYTES_MAX || this.#averageMs >= AVERAGE_MS_MAX) return false;
    this.#hasBlocked = true;
    setImmediate(this.#turnEnded);
    return true;
  }

  /** Notes how long a write took, on whichever thread. */
  took(bytes: number, ms: number): void {
    if (bytes <= BYTES_MAX) this.#averageMs += WEIGHT * (ms - this.#averageMs);
  }
}
