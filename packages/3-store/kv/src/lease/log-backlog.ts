/** A keep-alive should not have to wait behind writes that take this long to commit, in ms. */
const SLOW_LOG_MS = 1_000;
/** Nor behind this many bytes, however fast the links were: they may just have slowed down. */
const LONG_LOG_BYTES = 512 * 1_024;
/** The rate to which they may have fallen: 256 kbit/s, less a tenth for clocks that differ. */
const SLOWEST_BYTES_PER_MS = 28;
/** That guess is never believed for longer, in ms. */
const GUESS_MS_MAX = 60_000;
/** A lease that has this long left after the backlog can wait for it, in ms. */
const MARGIN_MS = 10_000;

/**
 * How long large writes may keep later entries of a group's log from being committed. Times are the node's running
 * time.
 */
export class LogBacklog {
  /** The end of the backlog, by the measured rate of the links. */
  endsAt: number = -Infinity;
  /** Its end if the links are much slower than they seem. */
  endsAtLatest: number = -Infinity;
  #addedAt = -Infinity;

  /**
   * Notes a write, and returns whether the leases must be prepared for it.
   *
   * @param backlogMs How long the links should need for `backlogBytes`, which include this write
   */
  add(backlogMs: number, backlogBytes: number, now: () => number): boolean {
    // On links that seem fast, large writes are many, so the leases are searched only now and then.
    if (backlogMs < SLOW_LOG_MS && (backlogBytes <= LONG_LOG_BYTES || this.endsAt >= now() + SLOW_LOG_MS)) return false;
    this.#addedAt = now();
    // Other writes may come to share the links.
    this.endsAt = Math.max(this.endsAt, this.#addedAt + 2 * Math.max(backlogMs, SLOW_LOG_MS));
    const guessMs = Math.min(backlogBytes / SLOWEST_BYTES_PER_MS, GUESS_MS_MAX);
    this.endsAtLatest = Math.max(this.endsAtLatest, this.endsAt, this.#addedAt + guessMs);
    return true;
  }

  /** The last write that was noted has had to wait until now. */
  delayUntil(now: number): void {
    this.endsAt += now - this.#addedAt;
    this.endsAtLatest += now - this.#addedAt;
    this.#addedAt = now;
  }

  /** Whether a lease that ends then has too little time to wait for the log. */
  threatens(end: number): boolean {
    return end <= this.endsAt + MARGIN_MS;
  }

  /** The same if the links are much slower than they seem. */
  mayThreaten(end: number): boolean {
    return end <= this.endsAtLatest + MARGIN_MS;
  }
}
