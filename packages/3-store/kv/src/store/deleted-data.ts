import { liveBytesOf } from './key-index.js';
import type { KvStore } from './kv-store.js';

/**
 * Tracks how far the live data of a store has shrunk, by deletes or smaller values. The history keeps that much in
 * memory until it is compacted. Data that is replaced by as much other data does not count.
 */
export class DeletedData {
  readonly #store: KvStore;
  /** The largest size of the live data that the history may reach back to, in bytes. */
  #peakBytes: number;
  /** The smallest size since `since`. */
  #lowBytes = Infinity;
  /** Since when more than the allowance is deleted; Infinity: it is not. */
  since: number = Infinity;
  /** When the live data last reached a new low. */
  shrunkAt: number = 0;
  /** Readers keep the data from being compacted, and are not checked again before this time. */
  heldUntil: number = -Infinity;

  constructor(store: KvStore) {
    this.#store = store;
    this.#peakBytes = store.stats.bytes;
  }

  /** An upper bound of the deleted bytes in the history. */
  get bytes(): number {
    return this.#peakBytes - this.#store.liveBytes;
  }

  /** Call it after writes. */
  measure(allowedBytes: number, now: number): void {
    const { liveBytes } = this.#store;
    this.#peakBytes = Math.max(this.#peakBytes, liveBytes);
    if (this.bytes <= allowedBytes) {
      this.since = Infinity;
      this.#lowBytes = Infinity;
    } else if (liveBytes < this.#lowBytes) {
      this.#lowBytes = liveBytes;
      this.since = Math.min(this.since, now);
      this.shrunkAt = now;
    }
  }

  /**
   * The revision to compact to so that the history keeps no more than the allowance; it may be the next revision.
   * Undefined if no compaction is needed.
   */
  compactionPoint(allowedBytes: number): number | undefined {
    const { history, compactRevision, liveBytes } = this.#store;
    const first = history.seek(compactRevision);
    let deleted = 0;
    let most = 0;
    for (let position = history.end - 1; position >= first; position--) {
      const version = history.at(position);
      deleted += liveBytesOf(version.prev) - liveBytesOf(version);
      // A compaction keeps the versions that its own revision replaced.
      if (deleted > allowedBytes) return version.mod + 1;
      most = Math.max(most, deleted);
    }
    this.#peakBytes = liveBytes + most;
    return undefined;
  }
}
