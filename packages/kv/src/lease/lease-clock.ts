import {
  type LeaseCheckpointOperation,
  type LeaseExpireOperation,
  LEASES_AT_ONCE_MAX,
  NO_DEADLINE,
} from '../protocol/lease-operation.js';
import { groupTimeAt, type Lease } from './lease.js';
import type { LeaseTable } from './lease-table.js';

/** Leases that one expiry ends at most, and keys that it deletes, unless a single lease has more. */
const EXPIRED_MAX = 1_000;
/** The deadline of a new lease is logged after this long, in ms. Most locks are released before. */
const GRANT_DELAY_MS = 500;
/** A lease that is not kept alive for half its time to live, or for this long, gets a deadline (ms). */
const QUIET_MS_MAX = 30_000;
/** A new leader waits this long for late keep-alives, but never longer after a deadline (ms). */
const GRACE_MS = 1_000;
/** Bounds of the interval between checkpoints while any lease has a deadline, in ms. */
const CHECKPOINT_MS_MIN = 500;
const CHECKPOINT_MS_MAX = 60_000;

/** What the leader proposes by itself. */
export type LeaseUpkeep = LeaseCheckpointOperation | LeaseExpireOperation;

/**
 * Decides when the leases of a group end, while this node leads it in one term. Times are the node's running time.
 *
 * A lease with a deadline ends then, whoever leads, so its keep-alive must be logged before it is confirmed. A lease
 * without one is kept alive in memory, so a new leader must assume a keep-alive just before it took over. Leases lose
 * their deadline when they are kept alive often, and get one when that stops or the leader changes.
 */
export class LeaseClock {
  readonly #term: number;
  readonly #leases: LeaseTable;
  readonly #clusterLogsTime: () => boolean;
  readonly #since: number;
  /** The group's time minus the running time. */
  readonly #offset: number;
  /** Leases for the next checkpoint, and for the one in flight: whether each gets a deadline. */
  #unlogged = new Map<Lease, boolean>();
  #inFlight = new Map<Lease, boolean>();
  /** When a checkpoint is due, apart from the regular ones. */
  #checkpointAt = Infinity;
  #lastCheckpointAt = -Infinity;

  /**
   * @param now - A time at which this node led, and had applied all entries of earlier terms
   * @param clusterLogsTime - Whether the cluster level allows checkpoints
   */
  constructor(term: number, leases: LeaseTable, now: number, clusterLogsTime: () => boolean) {
    this.#term = term;
    this.#leases = leases;
    this.#clusterLogsTime = clusterLogsTime;
    this.#since = now;
    this.#offset = groupTimeAt(leases.time, now) - now;
  }

  /** An earlier checkpoint proves the cluster level, even if this node has not learned it yet. */
  get #logsTime(): boolean {
    return this.#leases.time.loggedMs > 0 || this.#clusterLogsTime();
  }

  granted(lease: Lease, now: number): void {
    lease.renewedAt = now;
    if (!this.#logsTime) return;
    this.#unlogged.set(lease, true);
    this.checkpointBy(now + GRANT_DELAY_MS);
  }

  /** Starts the time to live again. Returns whether that holds only once the next checkpoint is applied. */
  keepAlive(lease: Lease, now: number): boolean {
    const isFrequent = lease.wasKeptAlive && now < lease.renewedAt + quietMs(lease);
    lease.renewedAt = now;
    lease.wasKeptAlive = true;
    if (lease.deadline === NO_DEADLINE) {
      this.#leases.order(lease.ttlMs).renew(lease);
      if (!this.#isChanging(lease)) return false;
    }
    this.#unlogged.set(lease, !isFrequent);
    this.checkpointBy(now);
    return true;
  }

  checkpointBy(time: number): void {
    if (this.#logsTime) this.#checkpointAt = Math.min(this.#checkpointAt, time);
  }

  #isChanging(lease: Lease): boolean {
    return this.#unlogged.has(lease) || this.#inFlight.has(lease);
  }

  /** Whether this leader has decided that the time of a lease is over: it must not be kept alive any more. */
  isOver(lease: Lease): boolean {
    return lease.endedInTerm === this.#term;
  }

  /** When the time of a lease is over. */
  endOf(lease: Lease): number {
    const isLogged = lease.deadline !== NO_DEADLINE && !this.#isChanging(lease);
    return isLogged ? lease.deadline - this.#offset : Math.max(lease.renewedAt, this.#since) + lease.ttlMs;
  }

  /** When a lease expires, or, if it needs a deadline first, when it gets one. */
  #dueAt(lease: Lease): number {
    const end = this.endOf(lease);
    if (lease.deadline !== NO_DEADLINE) return Math.max(end, Math.min(end, this.#since) + GRACE_MS);
    if (!this.#logsTime) return end;
    return lease.renewedAt < this.#since ? this.#since : lease.renewedAt + quietMs(lease);
  }

  /** When `takeDue` has something to propose; Infinity: never. */
  nextDue(): number {
    let next = this.#nextCheckpoint();
    for (const { first } of this.#leases.orders()) if (first !== undefined) next = Math.min(next, this.#dueAt(first));
    const first = this.#leases.firstToEnd;
    return first === undefined ? next : Math.min(next, this.#dueAt(first));
  }

  /**
   * A replica that starts again cannot count the time since the last checkpoint. So the interval is short for short
   * leases, and in a young term, which may be one of many. Otherwise the group can sleep.
   */
  #nextCheckpoint(): number {
    const first = this.#leases.firstToEnd;
    if (first === undefined) return this.#checkpointAt;
    const last = this.#lastCheckpointAt;
    const intervalMs = Math.min(first.ttlMs / 10, (last - this.#since) / 2, CHECKPOINT_MS_MAX);
    return Math.min(this.#checkpointAt, last + Math.max(intervalMs, CHECKPOINT_MS_MIN));
  }

  /** What to propose now. `settled` must follow before the next call. */
  takeDue(now: number): LeaseUpkeep[] {
    const over = this.#due(this.#leases.byDeadline(), now);
    const quiet = this.#due(this.#withoutDeadline(now), now);
    if (!this.#logsTime) return this.#expiries(quiet);
    for (const lease of quiet) this.#unlogged.set(lease, true);
    const isDue = quiet.length > 0 || this.#nextCheckpoint() <= now;
    return [...(isDue ? this.#checkpoints(now) : []), ...this.#expiries(over)];
  }

  /** The first leases that are due, in a bounded step. */
  #due(leases: Iterable<Lease>, now: number): Lease[] {
    const due: Lease[] = [];
    for (const lease of leases) {
      if (this.#unlogged.has(lease)) continue;
      if (this.#dueAt(lease) > now || due.push(lease) === LEASES_AT_ONCE_MAX) break;
    }
    return due;
  }

  /** The leases without a deadline that are due. */
  *#withoutDeadline(now: number): Generator<Lease, void, undefined> {
    for (const { first } of this.#leases.orders()) {
      for (let lease = first; lease !== undefined && this.#dueAt(lease) <= now; lease = lease.after) yield lease;
    }
  }

  #checkpoints(now: number): LeaseCheckpointOperation[] {
    this.#inFlight = this.#unlogged;
    this.#unlogged = new Map();
    this.#checkpointAt = Infinity;
    const changes = [...this.#inFlight]
      .filter(([lease]) => this.#leases.get(lease.keyspace, lease.id) === lease)
      .map(([lease, hasDeadline]) => ({
        keyspace: lease.keyspace,
        lease: lease.id,
        deadline: hasDeadline ? Math.ceil(this.endOf(lease) + this.#offset) : NO_DEADLINE,
      }));
    if (changes.length === 0 && this.#leases.firstToEnd === undefined) return [];
    this.#lastCheckpointAt = now;
    const timeMs = Math.max(1, Math.floor(now + this.#offset));
    const checkpoints: LeaseCheckpointOperation[] = [];
    do {
      const leases = changes.splice(0, LEASES_AT_ONCE_MAX);
      checkpoints.push({ kind: 'leaseCheckpoint', term: this.#term, timeMs, leases });
    } while (changes.length > 0);
    return checkpoints;
  }

  #expiries(over: readonly Lease[]): LeaseExpireOperation[] {
    const expiries: LeaseExpireOperation[] = [];
    let leases: { readonly keyspace: number; readonly lease: number }[] = [];
    let keys = Infinity;
    for (const lease of over) {
      if (keys >= EXPIRED_MAX) {
        expiries.push({ kind: 'leaseExpire', leases: (leases = []) });
        keys = 0;
      }
      lease.endedInTerm = this.#term;
      leases.push({ keyspace: lease.keyspace, lease: lease.id });
      keys += Math.max(1, lease.keys?.size ?? 0);
    }
    return expiries;
  }

  /** All that `takeDue` gave has an outcome. A checkpoint that failed may still be applied, so it is repeated. */
  settled(wasApplied: boolean): void {
    if (!wasApplied && this.#inFlight.size > 0) {
      this.#unlogged = new Map([...this.#inFlight, ...this.#unlogged]);
      this.checkpointBy(this.#since);
    }
    this.#inFlight.clear();
  }
}

function quietMs({ ttlMs }: Lease): number {
  return Math.min(ttlMs / 2, QUIET_MS_MAX);
}
