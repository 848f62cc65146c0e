import type { LeaseExpireOperation } from '@flotilla/protocol';
import { type LeaseCheckpointOperation, LEASES_AT_ONCE_MAX, NO_DEADLINE } from '@flotilla/protocol/internal';
import type { ExpiringKeys } from '../expiry/expiring-keys.js';
import { CHECKPOINT_KEYS_MAX, ROUND_KEYS_MAX } from '../expiry/key-expiry.js';
import type { KvStore } from '../store/kv-store.js';
import { groupTimeAt, type Lease } from './lease.js';
import type { LeaseTable } from './lease-table.js';

/** The most leases that one expiry ends, and the most keys that it deletes, unless a single lease has more. */
const EXPIRED_MAX = 1_000;
/** The deadline of a new lease is logged after this long, in ms. Most locks are released before. */
const GRANT_DELAY_MS = 500;
/** A lease that is not kept alive for half its time to live, or for this long, gets a deadline (ms). */
const QUIET_MS_MAX = 30_000;
/** A new leader waits this long for late keep-alives, but never longer after a deadline (ms). */
const GRACE_MS = 1_000;
/** A lease that has this long left after a slow write can wait for it, in ms. */
const DEADLINE_MARGIN_MS = 10_000;
/** Bounds of the interval between checkpoints while any lease has a deadline, in ms. */
const CHECKPOINT_MS_MIN = 500;
const CHECKPOINT_MS_MAX = 60_000;

/** The lease commands that the leader proposes on its own. */
export type LeaseUpkeep = LeaseCheckpointOperation | LeaseExpireOperation;

/** The checkpoint that must be applied before a keep-alive takes effect. */
export type AwaitedCheckpoint = 'none' | 'in flight' | 'next';

/**
 * Decides when the leases and keys of a group expire, during one term of this node's leadership. Times are the node's running
 * time.
 *
 * A lease with a deadline expires then under any leader, so its keep-alive must be logged before it is confirmed. A
 * lease without one is kept alive in memory, so a new leader must assume a keep-alive just before it took over. Leases
 * lose their deadline when they are kept alive often, and get one when that stops or the leader changes.
 */
export class LeaseClock {
  /** Until then the log may have a backlog, and a logged keep-alive would wait behind it. */
  slowUntil: number = -Infinity;
  readonly #term: number;
  readonly #leases: LeaseTable;
  readonly #expiring: ExpiringKeys;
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
  constructor(term: number, { leases, expiring }: KvStore, now: number, clusterLogsTime: () => boolean) {
    this.#term = term;
    this.#leases = leases;
    this.#expiring = expiring;
    this.#clusterLogsTime = clusterLogsTime;
    this.#since = now;
    this.#offset = groupTimeAt(leases.time, now) - now;
  }

  /** The keys that expire by this clock. From cluster level 4 on, they have their own. */
  get #keys(): ExpiringKeys | undefined {
    return this.#expiring.time === undefined ? this.#expiring : undefined;
  }

  /** An earlier checkpoint proves the cluster level, even if this node has not learned it yet. */
  get #logsTime(): boolean {
    return this.#leases.time.loggedMs > 0 || this.#clusterLogsTime();
  }

  /** The group's time as it is logged: in whole ms, and never ahead. */
  timeAt(now: number): number {
    return Math.max(1, Math.floor(now + this.#offset));
  }

  granted(lease: Lease, now: number): void {
    lease.renewedAt = now;
    if (!this.#logsTime || now < this.slowUntil) return;
    this.#unlogged.set(lease, true);
    this.checkpointBy(now + GRANT_DELAY_MS);
  }

  /** Restarts the time to live. */
  keepAlive(lease: Lease, now: number): AwaitedCheckpoint {
    const isFrequent = lease.wasKeptAlive && now < lease.renewedAt + idleLimitMs(lease);
    const isThreatened = now < this.slowUntil && this.#isNearBacklog(now + lease.ttlMs);
    const needsDeadline = !isFrequent && !isThreatened;
    lease.renewedAt = now;
    lease.wasKeptAlive = true;
    if (lease.deadline === NO_DEADLINE) {
      this.#leases.order(lease.ttlMs).renew(lease);
      if (!this.#isChanging(lease)) return 'none';
    }
    // That checkpoint drops the deadline. A slow write may wait for it too, and would be ahead of the next one.
    if (this.#inFlight.get(lease) === false && !this.#unlogged.has(lease)) return 'in flight';
    this.#unlogged.set(lease, needsDeadline);
    this.checkpointBy(now);
    return 'next';
  }

  /**
   * Treats the leases that were renewed lately or in this term, and end around `slowUntil` or earlier, like those that are kept alive often.
   * Returns true if that takes effect only once the next checkpoint is applied.
   */
  dropDeadlines(now: number): boolean {
    let mustBeLogged = false;
    const drop = (lease: Lease): void => {
      const end = this.endOf(lease);
      // Without its deadline, a lease of an earlier term gets more time. An abandoned one must not.
      const lateAt = lease.renewedAt >= this.#since ? end : end - lease.ttlMs + idleLimitMs(lease);
      if (now >= lateAt || !this.#isNearBacklog(end)) return;
      if (lease.deadline === NO_DEADLINE && !this.#inFlight.has(lease)) return void this.#unlogged.delete(lease);
      this.#unlogged.set(lease, false);
      mustBeLogged = true;
    };
    for (const lease of [...this.#unlogged.keys(), ...this.#inFlight.keys()]) drop(lease);
    for (const lease of this.#leases.byDeadline()) {
      if (!this.#isNearBacklog(lease.deadline - this.#offset)) break;
      drop(lease);
    }
    if (mustBeLogged) this.checkpointBy(now);
    return mustBeLogged;
  }

  /** Whether a lease that ends then has too little time to wait for the log. */
  #isNearBacklog(end: number): boolean {
    return end <= this.slowUntil + DEADLINE_MARGIN_MS;
  }

  checkpointBy(time: number): void {
    if (this.#logsTime) this.#checkpointAt = Math.min(this.#checkpointAt, time);
  }

  #isChanging(lease: Lease): boolean {
    return this.#unlogged.has(lease) || this.#inFlight.has(lease);
  }

  /** Whether this leader has decided that a lease has expired. It must then refuse keep-alives. */
  isOver(lease: Lease): boolean {
    return lease.endedInTerm === this.#term;
  }

  /** When a lease expires. */
  endOf(lease: Lease): number {
    const isLogged = lease.deadline !== NO_DEADLINE && !this.#isChanging(lease);
    return isLogged ? lease.deadline - this.#offset : Math.max(lease.renewedAt, this.#since) + lease.ttlMs;
  }

  /** When a lease expires, or, if it needs a deadline first, when it gets one. */
  #nextActionAt(lease: Lease): number {
    const end = this.endOf(lease);
    if (lease.deadline !== NO_DEADLINE) return Math.max(end, Math.min(end, this.#since) + GRACE_MS);
    if (!this.#logsTime) return end;
    if (lease.renewedAt < this.#since) return this.#since + (this.slowUntil > this.#since ? idleLimitMs(lease) : 0);
    const quietAt = lease.renewedAt + idleLimitMs(lease);
    // On a full link a keep-alive can be late. With a deadline, it would then have to wait for the log too.
    return this.#isNearBacklog(end) ? Math.max(quietAt, Math.min(this.slowUntil, end)) : quietAt;
  }

  /** When `takeDue` next has something to propose; Infinity: never. */
  nextDue(): number {
    let next = this.#nextCheckpoint();
    for (const { first } of this.#leases.orders())
      if (first !== undefined) next = Math.min(next, this.#nextActionAt(first));
    const first = this.#leases.firstToEnd;
    return first === undefined ? next : Math.min(next, this.#nextActionAt(first));
  }

  /**
   * A restarted replica loses the time since the last checkpoint. The interval is therefore short before a near deadline, and
   * early in a term, when more elections may follow. Otherwise it is long, so that the group can quiesce.
   */
  #nextCheckpoint(): number {
    if (!this.#hasDeadlines) return this.#checkpointAt;
    const last = this.#lastCheckpointAt;
    const keyEndsAt = (this.#keys?.firstDeadline ?? Infinity) - this.#offset;
    const shortestMs = Math.min(this.#leases.firstToEnd?.ttlMs ?? Infinity, keyEndsAt - last);
    const intervalMs = Math.min(shortestMs / 10, (last - this.#since) / 2, CHECKPOINT_MS_MAX);
    return Math.min(this.#checkpointAt, keyEndsAt, last + Math.max(intervalMs, CHECKPOINT_MS_MIN));
  }

  get #hasDeadlines(): boolean {
    return this.#leases.firstToEnd !== undefined || (this.#keys?.size ?? 0) > 0;
  }

  /** The commands to propose now. Call `settled` before the next call. */
  takeDue(now: number): LeaseUpkeep[] {
    const over = this.#dueLeases(this.#leases.byDeadline(), now);
    const quiet = this.#dueLeases(this.#withoutDeadline(now), now);
    if (!this.#logsTime) return this.#expiries(quiet);
    for (const lease of quiet) {
      if (this.endOf(lease) <= now) over.push(lease);
      else this.#unlogged.set(lease, true);
    }
    const isDue = quiet.length > 0 || this.#nextCheckpoint() <= now;
    return [...(isDue ? this.#checkpoints(now) : []), ...this.#expiries(over)];
  }

  /** The first leases that are due, in a bounded step. */
  #dueLeases(leases: Iterable<Lease>, now: number): Lease[] {
    const due: Lease[] = [];
    for (const lease of leases) {
      if (this.#unlogged.has(lease)) continue;
      if (this.#nextActionAt(lease) > now || due.push(lease) === LEASES_AT_ONCE_MAX) break;
    }
    return due;
  }

  /** The leases without a deadline that are due. */
  *#withoutDeadline(now: number): Generator<Lease, void, undefined> {
    for (const { first } of this.#leases.orders()) {
      for (let lease = first; lease !== undefined && this.#nextActionAt(lease) <= now; lease = lease.after) yield lease;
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
    if (changes.length === 0 && !this.#hasDeadlines) return [];
    this.#lastCheckpointAt = now;
    const timeMs = this.timeAt(now);
    const dueKeys = this.#keys?.due(timeMs, ROUND_KEYS_MAX).length ?? 0;
    const checkpoints: LeaseCheckpointOperation[] = [];
    do {
      const leases = changes.splice(0, LEASES_AT_ONCE_MAX);
      checkpoints.push({ kind: 'leaseCheckpoint', term: this.#term, timeMs, leases });
    } while (changes.length > 0 || checkpoints.length * CHECKPOINT_KEYS_MAX < dueKeys);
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

  /**
   * Call it when all proposals of `takeDue` have finished. A failed checkpoint may still be applied, so it is repeated.
   */
  settled(wasApplied: boolean): void {
    if (!wasApplied && this.#inFlight.size > 0) {
      this.#unlogged = new Map([...this.#inFlight, ...this.#unlogged]);
      this.checkpointBy(this.#since);
    }
    this.#inFlight.clear();
  }
}

function idleLimitMs({ ttlMs }: Lease): number {
  return Math.min(ttlMs / 2, QUIET_MS_MAX);
}
