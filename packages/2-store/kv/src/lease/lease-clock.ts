import type { LeaseExpireOperation } from '@flotilla/protocol';
import { type LeaseCheckpointOperation, LEASES_AT_ONCE_MAX, NO_DEADLINE } from '@flotilla/protocol/internal';
import { Heap } from '@flotilla/runtime/internal';
import type { ExpiringKeys } from '../expiry/expiring-keys.js';
import { CHECKPOINT_KEYS_MAX, ROUND_KEYS_MAX } from '../expiry/key-expiry.js';
import type { KvStore } from '../store/kv-store.js';
import { EarlyEnds } from './early-ends.js';
import { groupTimeAt, type Lease, POSTPONED_MS_MIN, POSTPONED_TTL_MS_MAX } from './lease.js';
import { expiriesOf } from './lease-expiries.js';
import type { LeaseTable } from './lease-table.js';
import type { LogBacklog } from './log-backlog.js';

/** The deadline of a new lease is logged after this long, in ms. Most locks are released before. */
const GRANT_DELAY_MS = 500;
/** A lease that is not kept alive for half its time to live, or for this long, gets a deadline (ms). */
const QUIET_MS_MAX = 30_000;
/** A new leader waits this long for late keep-alives, but never longer after a deadline (ms). */
const GRACE_MS = 1_000;
/** By how much the clock of another server may run faster. */
const DRIFT_MAX = 1 / 9;
/** A deadline that is late by less than this is left as it is (ms). */
const EARLY_MS_MIN = 250;
/** One that is late by this share of the time to live, and by a second, is corrected in the log. */
const CORRECTED_SHARE = 0.02;
/** During a backlog, the holder of a short lease may be silent for this long, and still counts as alive (ms). */
const LATE_MS_MAX = 10_000;
/** Bounds of the interval between checkpoints while any lease has a deadline, in ms. */
const CHECKPOINT_MS_MIN = 500;
const CHECKPOINT_MS_MAX = 60_000;

/** The lease commands that the leader proposes on its own. */
export type LeaseUpkeep = LeaseCheckpointOperation | LeaseExpireOperation;

/** The checkpoint that must be applied before a keep-alive takes effect. */
export type AwaitedCheckpoint = 'none' | 'in flight' | 'next';

/** What a checkpoint does to a lease: it drops its deadline, logs its end, or logs a later time. */
type Change = 'drop' | 'exact' | 'postpone';

/** A lease whose deadline was dropped for a backlog. It needs one again at `dueAt`, unless it is kept alive. */
interface DroppedLease {
  readonly lease: Lease;
  readonly renewedAt: number;
  readonly dueAt: number;
  slot: number;
}

/**
 * Decides when the leases and keys of a group expire, during one term of this node's leadership. Times are the node's
 * running time. docs/internals/leases.md says why no lease ends early, and how late one can end.
 *
 * A lease with a deadline expires then under any leader, so a keep-alive that reaches beyond it must be logged before
 * it is confirmed. A lease without one is kept alive in memory, so a new leader must assume a keep-alive just before it
 * took over. Only a sign of life from its holder makes a lease lose its deadline.
 */
export class LeaseClock {
  readonly #term: number;
  readonly #leases: LeaseTable;
  readonly #expiring: ExpiringKeys;
  readonly #backlog: LogBacklog;
  readonly #clusterLogsTime: () => boolean;
  readonly #since: number;
  /** The group's time minus the running time. */
  readonly #offset: number;
  /** The changes for the next checkpoint, and those of the one in flight. */
  #unlogged = new Map<Lease, Change>();
  #inFlight = new Map<Lease, Change>();
  /** The table lists these behind leases that were renewed later, so its order does not show when they are due. */
  readonly #dropped = new Heap<DroppedLease>((a, b) => a.dueAt < b.dueAt);
  readonly #earlyEnds = new EarlyEnds();
  /** When a checkpoint is due, apart from the regular ones. */
  #checkpointAt = Infinity;
  #lastCheckpointAt = -Infinity;
  /** The deadlines that the last checkpoint has postponed cover the keep-alives until then. */
  #coveredUntil = -Infinity;
  /** Whether a checkpoint is in flight, and whether the last one has failed. */
  #isLogging = false;
  #hasFailed = false;
  readonly #pausedMs: () => number;
  /** The pauses of this node until it proposed the last checkpoint. */
  #pausedAtCheckpoint = 0;
  /** When the last checkpoint of this term that is applied was proposed. No successor counts from an earlier moment. */
  #logged: { readonly at: number; readonly pausedMs: number } | undefined;

  /**
   * @param now - A time at which this node led, and had applied all entries of earlier terms
   * @param clusterLogsTime - Whether the cluster level allows checkpoints
   * @param pausedMs - How far the running time has fallen behind the node's clock
   */
  constructor(
    term: number,
    { leases, expiring }: KvStore,
    backlog: LogBacklog,
    now: number,
    clusterLogsTime: () => boolean,
    pausedMs: () => number,
  ) {
    this.#pausedMs = pausedMs;
    this.#backlog = backlog;
    this.#term = term;
    this.#leases = leases;
    this.#expiring = expiring;
    this.#clusterLogsTime = clusterLogsTime;
    this.#since = now;
    this.#offset = groupTimeAt(leases.time, now) - now;
    for (const lease of leases.all()) {
      if (lease.deadline === NO_DEADLINE) continue;
      // Each keep-alive that was confirmed was sent before now.
      const end = Math.min(now + lease.ttlMs, leases.ownEndOf(lease));
      const lateMs = lease.deadline - this.#offset - end;
      if (lateMs > EARLY_MS_MIN) this.#endEarly(lease, end);
      // A replica that restarts forgets its own count. A corrected deadline could be postponed a second time, though.
      if (lease.mayBePostponed && lateMs > Math.max(GRACE_MS, CORRECTED_SHARE * lease.ttlMs))
        this.#unlogged.set(lease, 'exact');
    }
  }

  #endEarly(lease: Lease, end: number): void {
    this.#earlyEnds.add(lease, end, this.#afterGrace(end));
  }

  #afterGrace(end: number): number {
    return Math.max(end, Math.min(end, this.#since) + GRACE_MS);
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
    if (!this.#logsTime || now < this.#backlog.endsAt) return;
    this.#unlogged.set(lease, 'exact');
    this.checkpointBy(now + GRANT_DELAY_MS);
  }

  /** Restarts the time to live. */
  keepAlive(lease: Lease, now: number): AwaitedCheckpoint {
    const end = now + lease.ttlMs;
    const isFrequent = lease.wasKeptAlive && now < lease.renewedAt + idleLimitMs(lease);
    const isThreatened = now < this.#backlog.endsAt && this.#isThreatened(lease, end);
    const awaited = this.#awaitedFor(lease, end);
    lease.renewedAt = now;
    lease.wasKeptAlive = true;
    if (lease.deadline === NO_DEADLINE) this.#leases.order(lease.ttlMs).renew(lease);
    const inFlight = this.#inFlight.get(lease);
    const keepsDeadline = inFlight === undefined ? lease.deadline !== NO_DEADLINE : inFlight !== 'drop';
    if (awaited !== 'next' && !keepsDeadline) return awaited;
    this.#unlogged.set(lease, awaited === 'next' && !isFrequent && !isThreatened ? 'exact' : 'drop');
    this.checkpointBy(now);
    return awaited;
  }

  /**
   * The checkpoint after which no leader ends a lease before `end`. The next one may have to wait behind a slow write.
   */
  #awaitedFor(lease: Lease, end: number): AwaitedCheckpoint {
    const [inFlight, next] = [this.#inFlight.get(lease), this.#unlogged.get(lease)];
    // Both may bring the deadline forward. A checkpoint that has failed may still be applied.
    if (inFlight === 'exact' || this.#isUnsure(lease) || (next !== undefined && next !== 'drop')) return 'next';
    const needed = end + this.#leadOfSuccessors(end - lease.ttlMs);
    if (lease.deadline !== NO_DEADLINE && lease.deadline - this.#offset >= needed) return 'none';
    if (next !== undefined) return 'next';
    if (inFlight === undefined) return lease.deadline === NO_DEADLINE ? 'none' : 'next';
    const lead = this.#leadSince(this.#lastCheckpointAt, this.#pausedAtCheckpoint, end - lease.ttlMs);
    return inFlight === 'drop' || this.#postponedEndOf(lease) >= end + lead ? 'in flight' : 'next';
  }

  /** How far the group's time may be ahead on another replica. No checkpoint corrects that while the log is blocked. */
  #leadOfSuccessors(now: number): number {
    return this.#logged === undefined ? Infinity : this.#leadSince(this.#logged.at, this.#logged.pausedMs, now);
  }

  #leadSince(at: number, pausedBefore: number, now: number): number {
    const pausedMs = this.#pausedMs() - pausedBefore;
    return pausedMs + DRIFT_MAX * (now - at + pausedMs);
  }

  /**
   * Sees to it that the keep-alives of live holders need no entry behind a slow write, and that all leases of earlier
   * terms have a deadline before it. Returns true if the write must wait for the next checkpoint.
   */
  beforeSlowWrite(now: number): boolean {
    if (!this.#logsTime) return false;
    const leases = new Set([...this.#unlogged.keys(), ...this.#inFlight.keys(), ...this.#inheritedWithoutDeadline()]);
    for (const lease of this.#leases.byDeadline()) {
      if (!this.#backlog.mayThreaten(lease.deadline - this.#offset)) break;
      leases.add(lease);
    }
    let mustWait = this.#logged === undefined && this.#leases.firstToEnd !== undefined;
    for (const lease of leases) {
      const isPending = this.#isInherited(lease) ? this.#prepareInherited(lease, now) : this.#dropDeadline(lease, now);
      mustWait ||= isPending;
    }
    if (mustWait) this.checkpointBy(now);
    return mustWait;
  }

  /** A longer lease does not go by the guess: an election would then cost it more than `QUIET_MS_MAX`. */
  #isThreatened({ ttlMs }: Lease, end: number): boolean {
    return ttlMs <= 2 * QUIET_MS_MAX ? this.#backlog.mayThreaten(end) : this.#backlog.threatens(end);
  }

  /** Returns whether that needs a checkpoint. */
  #dropDeadline(lease: Lease, now: number): boolean {
    const { renewedAt } = lease;
    const dueAt = renewedAt + patienceMs(lease);
    if (now >= dueAt || !this.#isThreatened(lease, this.endOf(lease))) return false;
    if (lease.deadline === NO_DEADLINE && !this.#inFlight.has(lease) && !this.#isUnsure(lease)) {
      this.#unlogged.delete(lease);
      return false;
    }
    this.#unlogged.set(lease, 'drop');
    this.#dropped.push({ lease, renewedAt, dueAt, slot: -1 });
    return true;
  }

  /** Returns whether that needs a checkpoint. */
  #prepareInherited(lease: Lease, now: number): boolean {
    const change = this.#changeOfQuiet(lease, now);
    if (change === 'exact' && lease.deadline !== NO_DEADLINE) return false;
    if (this.#inFlight.get(lease) !== 'postpone') this.#unlogged.set(lease, change);
    return true;
  }

  /** Whether this leader has neither granted a lease nor kept it alive. */
  #isInherited(lease: Lease): boolean {
    return lease.renewedAt < this.#since;
  }

  *#inheritedWithoutDeadline(): Generator<Lease, void, undefined> {
    for (const { first } of this.#leases.orders()) {
      for (let lease = first; lease !== undefined && this.#isInherited(lease); lease = lease.after) yield lease;
    }
  }

  /**
   * The holder of an inherited lease may be alive, and has had no time to show it. If the lease lost its deadline, each
   * further election would restart it. So the deadline only moves, and only once.
   */
  #changeOfQuiet(lease: Lease, now: number): Change {
    const end = this.endOf(lease);
    const mayBeAlive =
      this.#isInherited(lease) &&
      lease.mayBePostponed &&
      lease.ttlMs <= POSTPONED_TTL_MS_MAX &&
      now < end - lease.ttlMs / 2;
    return mayBeAlive && now < this.#backlog.endsAt && this.#backlog.threatens(end) ? 'postpone' : 'exact';
  }

  /** A deadline that covers the next keep-alive of a live holder, and all others until the backlog has ended. */
  #postponedEndOf(lease: Lease): number {
    const end = this.endOf(lease);
    return lease.mayBePostponed ? Math.max(end + lease.ttlMs / 2, this.#coveredUntil + lease.ttlMs) : end;
  }

  checkpointBy(time: number): void {
    if (this.#logsTime) this.#checkpointAt = Math.min(this.#checkpointAt, time);
  }

  #isUnsure(lease: Lease): boolean {
    return this.#hasFailed && this.#isChanging(lease);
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
    const early = this.#isInherited(lease) ? this.#earlyEnds.endOf(lease) : undefined;
    if (early !== undefined) return early;
    const isLogged = lease.deadline !== NO_DEADLINE && (this.#isInherited(lease) || !this.#isChanging(lease));
    return isLogged ? lease.deadline - this.#offset : Math.max(lease.renewedAt, this.#since) + lease.ttlMs;
  }

  /** When a lease expires, or, if it needs a deadline first, when it gets one. */
  #nextActionAt(lease: Lease): number {
    const end = this.endOf(lease);
    if (lease.deadline !== NO_DEADLINE) return this.#afterGrace(end);
    if (!this.#logsTime) return end;
    if (this.#isInherited(lease)) return this.#since;
    const quietAt = lease.renewedAt + idleLimitMs(lease);
    // On a full link a keep-alive can be late. With a deadline, it would then have to wait for the log too.
    if (!this.#backlog.threatens(end)) return quietAt;
    return Math.max(quietAt, Math.min(this.#backlog.endsAt, lease.renewedAt + patienceMs(lease)));
  }

  /** When `takeDue` next has something to propose; Infinity: never. */
  nextDue(): number {
    let next = Math.min(this.#nextCheckpoint(), this.#dropped.peek()?.dueAt ?? Infinity, this.#earlyEnds.nextDueAt);
    for (const { first } of this.#leases.orders())
      if (first !== undefined) next = Math.min(next, this.#nextActionAt(first));
    const first = this.#leases.firstToEnd;
    return first === undefined ? next : Math.min(next, this.#nextActionAt(first));
  }

  /**
   * A restarted replica loses the time since the last checkpoint. The interval is therefore short before a near
   * deadline, and early in a term, when more elections may follow. Otherwise it is long, so that the group can quiesce.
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
    const early = this.#earlyEnds.takeDue(now, (lease) => this.#isInherited(lease) && this.#exists(lease));
    const over = [...new Set([...this.#dueLeases(this.#leases.byDeadline(), now), ...early])];
    const quiet = this.#dueLeases(this.#withoutDeadline(now), now);
    if (!this.#logsTime) return this.#expiries(quiet);
    const silent = new Set([...quiet, ...this.#takeDropped(now)]);
    for (const lease of silent) {
      if (this.endOf(lease) <= now) over.push(lease);
      else this.#unlogged.set(lease, this.#changeOfQuiet(lease, now));
    }
    const isDue = silent.size > 0 || this.#nextCheckpoint() <= now;
    return [...(isDue ? this.#checkpoints(now) : []), ...this.#expiries(over)];
  }

  /** The leases that have given up their deadline for a backlog, and have been silent for too long since. */
  *#takeDropped(now: number): Generator<Lease, void, undefined> {
    for (let next = this.#dropped.peek(); next !== undefined && next.dueAt <= now; next = this.#dropped.peek()) {
      this.#dropped.remove(next);
      const { lease, renewedAt } = next;
      const lacksDeadline = lease.deadline === NO_DEADLINE || this.#isChanging(lease);
      if (lease.renewedAt === renewedAt && lacksDeadline && this.#exists(lease)) yield lease;
    }
  }

  #exists(lease: Lease): boolean {
    return this.#leases.get(lease.keyspace, lease.id) === lease;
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
    this.#coveredUntil = Math.max(this.#backlog.endsAtLatest, now + POSTPONED_MS_MIN);
    // The postponed deadline is for later leaders. This one sees whether a keep-alive comes.
    for (const [lease, change] of this.#inFlight)
      if (change === 'postpone' && this.#earlyEnds.endOf(lease) === undefined) this.#endEarly(lease, this.endOf(lease));
    const deadlineOf = (lease: Lease, change: Change): number =>
      change === 'drop'
        ? NO_DEADLINE
        : Math.max(1, Math.ceil((change === 'exact' ? this.endOf(lease) : this.#postponedEndOf(lease)) + this.#offset));
    const changes = [...this.#inFlight]
      .filter(([lease]) => this.#exists(lease))
      .map(([lease, change]) => ({ keyspace: lease.keyspace, lease: lease.id, deadline: deadlineOf(lease, change) }));
    if (changes.length === 0 && !this.#hasDeadlines) return [];
    this.#lastCheckpointAt = now;
    this.#pausedAtCheckpoint = this.#pausedMs();
    this.#isLogging = true;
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
    for (const lease of over) lease.endedInTerm = this.#term;
    return expiriesOf(over);
  }

  /**
   * Call it when all proposals of `takeDue` have finished. A failed checkpoint may still be applied, so it is repeated.
   */
  settled(wasApplied: boolean): void {
    this.#hasFailed = !wasApplied;
    if (wasApplied && this.#isLogging)
      this.#logged = { at: this.#lastCheckpointAt, pausedMs: this.#pausedAtCheckpoint };
    this.#isLogging = false;
    if (!wasApplied && this.#inFlight.size > 0) {
      this.#unlogged = new Map([...this.#inFlight, ...this.#unlogged]);
      this.checkpointBy(this.#since);
    }
    this.#inFlight.clear();
  }
}

/** How long a lease stays without a deadline after a keep-alive. */
function idleLimitMs({ ttlMs }: Lease): number {
  return Math.min(ttlMs / 2, QUIET_MS_MAX);
}

/** The same if a backlog threatens it. Clients renew a lease after a third of its time to live. */
function patienceMs({ ttlMs }: Lease): number {
  return Math.max(ttlMs / 2, Math.min(ttlMs, LATE_MS_MAX));
}
