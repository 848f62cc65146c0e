import type { Lease } from './lease.js';

/** By how much the clock of another server may run faster. */
const DRIFT_MAX = 1 / 9;

/** What a checkpoint does to a lease: it drops its deadline, logs its end, or logs a later time. */
export type Change = 'drop' | 'exact' | 'postpone';

/** When a checkpoint was proposed, and the pauses of this node until then (ms). */
interface Proposed {
  readonly at: number;
  readonly pausedMs: number;
}

/** The checkpoint of leases that is in flight in one term, and the next one. Times are the node's running time. */
export class PendingCheckpoints {
  /** The changes for the next checkpoint, and those of the one in flight. */
  next: Map<Lease, Change> = new Map();
  inFlight: Map<Lease, Change> = new Map();
  /** When a checkpoint is due, apart from the regular ones. */
  dueAt: number = Infinity;
  readonly #pausedMs: () => number;
  #last: Proposed = { at: -Infinity, pausedMs: 0 };
  /** The last checkpoint of this term that is applied. No successor counts from an earlier moment. */
  #applied: Proposed | undefined;
  /** Whether a checkpoint is in flight, and whether the last one has failed. */
  #isLogging = false;
  #hasFailed = false;

  /** @param pausedMs - How far the running time has fallen behind the node's clock */
  constructor(pausedMs: () => number) {
    this.#pausedMs = pausedMs;
  }

  get lastProposedAt(): number {
    return this.#last.at;
  }

  get isAnyApplied(): boolean {
    return this.#applied !== undefined;
  }

  changes(lease: Lease): boolean {
    return this.next.has(lease) || this.inFlight.has(lease);
  }

  /** Whether a checkpoint that has failed may still change the lease. */
  isUnsure(lease: Lease): boolean {
    return this.#hasFailed && this.changes(lease);
  }

  /** How far the group's time may be ahead on another replica. No checkpoint corrects that while the log is blocked. */
  leadOfSuccessors(now: number): number {
    return this.#applied === undefined ? Infinity : this.#leadSince(this.#applied, now);
  }

  /** The same, once the checkpoint in flight is applied. */
  leadAfterFlight(now: number): number {
    return this.#leadSince(this.#last, now);
  }

  #leadSince({ at, pausedMs: before }: Proposed, now: number): number {
    const pausedMs = this.#pausedMs() - before;
    return pausedMs + DRIFT_MAX * (now - at + pausedMs);
  }

  /** Returns the changes for the next checkpoint, which now count as in flight. */
  take(): ReadonlyMap<Lease, Change> {
    this.inFlight = this.next;
    this.next = new Map();
    this.dueAt = Infinity;
    return this.inFlight;
  }

  proposed(now: number): void {
    this.#last = { at: now, pausedMs: this.#pausedMs() };
    this.#isLogging = true;
  }

  /** A failed checkpoint may still be applied, so its changes are due again at `retryAt`. */
  settled(wasApplied: boolean, retryAt: number): void {
    this.#hasFailed = !wasApplied;
    if (wasApplied && this.#isLogging) this.#applied = this.#last;
    this.#isLogging = false;
    if (!wasApplied && this.inFlight.size > 0) {
      this.next = new Map([...this.inFlight, ...this.next]);
      this.dueAt = Math.min(this.dueAt, retryAt);
    }
    this.inFlight.clear();
  }
}
