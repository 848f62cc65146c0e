import type { LeaseExpireOperation } from '@flotilla/protocol';
import { type LeaseCheckpointOperation, LEASES_AT_ONCE_MAX, NO_DEADLINE } from '@flotilla/protocol/internal';
import { Heap } from '@flotilla/runtime/internal';
import { EarlyEnds } from './early-ends.js';
import { groupTimeAt, type Lease, POSTPONED_MS_MIN, POSTPONED_TTL_MS_MAX } from './lease.js';
import { expiriesOf } from './lease-expiries.js';
import type { LeaseTable } from './lease-table.js';
import type { LogBacklog } from './log-backlog.js';
import { type Change, PendingCheckpoints } from './pending-checkpoints.js';

/** The deadline of a new lease is logged after this long, in ms. Most locks are released before. */
const GRANT_DELAY_MS = 500;
/** A lease that is not kept alive for half its time to live, or for this long, gets a deadline (ms). */
const QUIET_MS_MAX = 30_000;
/** A new leader waits this long for late keep-alives, but never longer after a deadline (ms). */
const GRACE_MS = 1_000;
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

/** A lease whose deadline was dropped for a backlog. It needs one again at `dueAt`, unless it is kept alive. */
interface DroppedLease {
  readonly lease: Lease;
  readonly renewedAt: number;
  readonly dueAt: number;
  slot: number;
}

/**
 * Decides when the leases of a group expire, during one term of this node's leadership. Times are the node's
 * running time. docs/internals/leases.md says why no lease ends early, and how late one can end.
 *
 * A lease with a deadline expires then under any leader, so a keep-alive that reaches beyond it must be logged before
 * it is confirmed. A lease without one is kept alive in memory, so a new leader must assume a keep-alive just before it
 * took over. Only a sign of life from its holder makes a lease lose its deadline.
 */
export class LeaseClock {
  readonly #term: number;
  readonly #leases: LeaseTable;
  readonly #backlog: LogBacklog;
  readonly #since: number;
  /** The group's time minus the running time. */
  readonly #offset: number;
  readonly #pending: PendingCheckpoints;
  /** The table lists these behind leases that were renewed later, so its order does not show when they are due. */
  readonly #dropped = new Heap<DroppedLease>((a, b) => a.dueAt < b.dueAt);
  readonly #earlyEnds = new EarlyEnds();
  /** The deadlines that the last checkpoint has postponed cover the keep-alives until then. */
  #coveredUntil = -Infinity;

  /**
   * @param now - A time at which this node led, and had applied all entries of earlier terms
   * @param pausedMs - How far the running time has fallen behind the node's clock
   */
  constructor(term: number, leases: LeaseTable, backlog: LogBacklog, now: number, pausedMs: () => number) {
    this.#pending = new PendingCheckpoints(pausedMs);
    this.#backlog = backlog;
    this.#term = term;
    this.#leases = leases;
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
        this.#pending.next.set(lease, 'exact');
    }
  }

  #endEarly(lease: Lease, end: number): void {
    this.#earlyEnds.add(lease, end, this.#afterGrace(end));
  }

  #afterGrace(end: number): number {
    return Math.max(end, Math.min(end, this.#since) + GRACE_MS);
  }

  /** The group's time as it is logged: in whole ms, and never ahead. */
  timeAt(now: number): number {
    return Math.max(1, Math.floor(now + this.#offset));
  }

  granted(lease: Lease, now: number): void {
    lease.renewedAt = now;
    if (now < this.#backlog.endsAt) return;
    this.#pending.next.set(lease, 'exact');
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
    const inFlight = this.#pending.inFlight.get(lease);
    const keepsDeadline = inFlight === undefined ? lease.deadline !== NO_DEADLINE : inFlight !== 'drop';
    if (awaited !== 'next' && !keepsDeadline) return awaited;
    this.#pending.next.set(lease, awaited === 'next' && !isFrequent && !isThreatened ? 'exact' : 'drop');
    this.checkpointBy(now);
    return awaited;
  }

  /**
   * The checkpoint after which no leader ends a lease before `end`. The next one may have to wait behind a slow write.
   */
  #awaitedFor(lease: Lease, end: number): AwaitedCheckpoint {
    const [inFlight, next] = [this.#pending.inFlight.get(lease), this.#pending.next.get(lease)];
    // Both may bring the deadline forward. A checkpoint that has failed may still be applied.
    if (inFlight === 'exact' || this.#pending.isUnsure(lease) || (next !== undefined && next !== 'drop')) return 'next';
    const needed = end + this.#pending.leadOfSuccessors(end - lease.ttlMs);
    if (lease.deadline !== NO_DEADLINE && lease.deadline - this.#offset >= needed) return 'none';
    if (next !== undefined) return 'next';
    if (inFlight === undefined) return lease.deadline === NO_DEADLINE ? 'none' : 'next';
    const lead = this.#pending.leadAfterFlight(end - lease.ttlMs);
    return inFlight === 'drop' || this.#postponedEndOf(lease) >= end + lead ? 'in flight' : 'next';
  }

  /**
   * Sees to it that the keep-alives of live holders need no entry behind a slow write, and that all leases of earlier
   * terms have a deadline before it. Returns true if the write must wait for the next checkpoint.
   */
  beforeSlowWrite(now: number): boolean {
    const leases = new Set([
      ...this.#pending.next.keys(),
      ...this.#pending.inFlight.keys(),
      ...this.#inheritedWithoutDeadline(),
    ]);
    for (const lease of this.#leases.byDeadline()) {
      if (!this.#backlog.mayThreaten(lease.deadline - this.#offset)) break;
      leases.add(lease);
    }
    let mustWait = !this.#pending.isAnyApplied && this.#leases.firstToEnd !== undefined;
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
    if (lease.deadline === NO_DEADLINE && !this.#pending.inFlight.has(lease) && !this.#pending.isUnsure(lease)) {
      this.#pending.next.delete(lease);
      return false;
    }
    this.#pending.next.set(lease, 'drop');
    this.#dropped.push({ lease, renewedAt, dueAt, slot: -1 });
    return true;
  }

  /** Returns whether that needs a checkpoint. */
  #prepareInherited(lease: Lease, now: number): boolean {
    const change = this.#changeOfQuiet(lease, now);
    if (change === 'exact' && lease.deadline !== NO_DEADLINE) return false;
    if (this.#pending.inFlight.get(lease) !== 'postpone') this.#pending.next.set(lease, change);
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
    this.#pending.dueAt = Math.min(this.#pending.dueAt, time);
  }

  /** Whether this leader has decided that a lease has expired. It must then refuse keep-alives. */
  isOver(lease: Lease): boolean {
    return lease.endedInTerm === this.#term;
  }

  /** When a lease expires. */
  endOf(lease: Lease): number {
    const early = this.#isInherited(lease) ? this.#earlyEnds.endOf(lease) : undefined;
    if (early !== undefined) return early;
    const isLogged = lease.deadline !== NO_DEADLINE && (this.#isInherited(lease) || !this.#pending.changes(lease));
    return isLogged ? lease.deadline - this.#offset : Math.max(lease.renewedAt, this.#since) + lease.ttlMs;
  }

  /** When a lease expires, or, if it needs a deadline first, when it gets one. */
  #nextActionAt(lease: Lease): number {
    const end = this.endOf(lease);
    if (lease.deadline !== NO_DEADLINE) return this.#afterGrace(end);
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
    const { dueAt, lastProposedAt: last } = this.#pending;
    const first = this.#leases.firstToEnd;
    if (first === undefined) return dueAt;
    const intervalMs = Math.min(first.ttlMs / 10, (last - this.#since) / 2, CHECKPOINT_MS_MAX);
    return Math.min(dueAt, last + Math.max(intervalMs, CHECKPOINT_MS_MIN));
  }

  /** The commands to propose now. Call `settled` before the next call. */
  takeDue(now: number): LeaseUpkeep[] {
    const early = this.#earlyEnds.takeDue(now, (lease) => this.#isInherited(lease) && this.#exists(lease));
    const over = [...new Set([...this.#dueLeases(this.#leases.byDeadline(), now), ...early])];
    const quiet = this.#dueLeases(this.#withoutDeadline(now), now);
    const silent = new Set([...quiet, ...this.#takeDropped(now)]);
    for (const lease of silent) {
      if (this.endOf(lease) <= now) over.push(lease);
      else this.#pending.next.set(lease, this.#changeOfQuiet(lease, now));
    }
    const isDue = silent.size > 0 || this.#nextCheckpoint() <= now;
    return [...(isDue ? this.#checkpoints(now) : []), ...this.#expiries(over)];
  }

  /** The leases that have given up their deadline for a backlog, and have been silent for too long since. */
  *#takeDropped(now: number): Generator<Lease, void, undefined> {
    for (let next = this.#dropped.peek(); next !== undefined && next.dueAt <= now; next = this.#dropped.peek()) {
      this.#dropped.remove(next);
      const { lease, renewedAt } = next;
      const lacksDeadline = lease.deadline === NO_DEADLINE || this.#pending.changes(lease);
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
      if (this.#pending.next.has(lease)) continue;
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
    const taken = this.#pending.take();
    this.#coveredUntil = Math.max(this.#backlog.endsAtLatest, now + POSTPONED_MS_MIN);
    // The postponed deadline is for later leaders. This one sees whether a keep-alive comes.
    for (const [lease, change] of taken)
      if (change === 'postpone' && this.#earlyEnds.endOf(lease) === undefined) this.#endEarly(lease, this.endOf(lease));
    const deadlineOf = (lease: Lease, change: Change): number =>
      change === 'drop'
        ? NO_DEADLINE
        : Math.max(1, Math.ceil((change === 'exact' ? this.endOf(lease) : this.#postponedEndOf(lease)) + this.#offset));
    const changes = [...taken]
      .filter(([lease]) => this.#exists(lease))
      .map(([lease, change]) => ({ keyspace: lease.keyspace, lease: lease.id, deadline: deadlineOf(lease, change) }));
    if (changes.length === 0 && this.#leases.firstToEnd === undefined) return [];
    this.#pending.proposed(now);
    const timeMs = this.timeAt(now);
    const checkpoints: LeaseCheckpointOperation[] = [];
    do {
      const leases = changes.splice(0, LEASES_AT_ONCE_MAX);
      checkpoints.push({ kind: 'leaseCheckpoint', term: this.#term, timeMs, leases });
    } while (changes.length > 0);
    return checkpoints;
  }

  #expiries(over: readonly Lease[]): LeaseExpireOperation[] {
    for (const lease of over) lease.endedInTerm = this.#term;
    return expiriesOf(over);
  }

  /** Call it when all proposals of `takeDue` have finished. */
  settled(wasApplied: boolean): void {
    this.#pending.settled(wasApplied, this.#since);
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
