import type { Runtime } from '@flotilla/runtime';

/** The fraction of the followers' promise that a lease uses. It is safe while clock rates differ by at most 10 %. */
const LEASE_PART = 0.9;

/** Options for a `ReadLease`. */
export interface ReadLeaseOptions {
  /** If false, the lease is never held. */
  readonly enabled: boolean;
  readonly electionTicks: number;
  readonly tickMs: number;
  /** This node's monotonic clock, ms. */
  readonly now: () => number;
}

/**
 * A leader's lease (thesis, section 6.4.1). After a quorum has answered a heartbeat, no other node can be elected for a
 * while, so reads need no extra round.
 *
 * With check-quorum, a follower refuses votes for one election timeout, less one tick. The lease starts when the round
 * is requested, before any follower could receive it. It ends with the term or a membership change. A leadership
 * transfer disables leases for the rest of the term, because its message may arrive late.
 */
export class ReadLease {
  readonly #enabled: boolean;
  readonly #lengthMs: number;
  readonly #now: () => number;
  #term = 0;
  #untilMs = 0;
  #forbiddenTerm = 0;

  constructor({ enabled, electionTicks, tickMs, now }: ReadLeaseOptions) {
    this.#enabled = enabled;
    this.#lengthMs = (electionTicks - 1) * tickMs * LEASE_PART;
    this.#now = now;
  }

  /** Whether the leader of `term` may answer reads by itself now. */
  isHeld(term: number): boolean {
    return this.#enabled && term === this.#term && term !== this.#forbiddenTerm && this.#now() < this.#untilMs;
  }

  /** Extends the lease: a quorum has answered a round of heartbeats that was requested at `askedMs`. */
  confirmed(term: number, askedMs: number): void {
    const untilMs = askedMs + this.#lengthMs;
    this.#untilMs = term === this.#term ? Math.max(this.#untilMs, untilMs) : untilMs;
    this.#term = term;
  }

  /** Ends the lease, as after a membership change, since another quorum counts then. */
  end(): void {
    this.#untilMs = 0;
  }

  /** Disables leases after a transfer has begun, since its target may campaign at any time. */
  forbid(term: number): void {
    this.#forbiddenTerm = term;
  }
}

/**
 * A clock that also counts the time for which the machine was suspended, in ms. The monotonic clock of Linux stands
 * still meanwhile (clock_gettime(2)), and the wall clock shows it. A wall clock that is set forward looks the same; one
 * that is set back is not followed.
 */
export function suspendAwareClock(runtime: Pick<Runtime, 'now' | 'wallClock'>): () => number {
  let seenMs = runtime.now();
  let seenWallMs = runtime.wallClock();
  let addedMs = 0;
  return () => {
    const nowMs = runtime.now();
    const wallMs = runtime.wallClock();
    // Clocks are rounded to a millisecond each.
    const missedMs = wallMs - seenWallMs - (nowMs - seenMs);
    if (missedMs > 2) addedMs += missedMs;
    seenMs = nowMs;
    seenWallMs = wallMs;
    return nowMs + addedMs;
  };
}
