import {
  type LeaseCheckpointOperation,
  NO_DEADLINE,
  SHARDED_KEYSPACE,
  vshardOfLease,
} from '@flotilla/protocol/internal';
import type { SplitHistory } from '@flotilla/routing';
import { ascending, Heap } from '@flotilla/runtime/internal';
import { childWith } from '../split/ownership.js';
import {
  ATTACHMENT_BYTES,
  type GroupTime,
  Lease,
  LEASE_BYTES,
  POSTPONED_MS_MIN,
  POSTPONED_TTL_MS_MAX,
  roundedTtl,
} from './lease.js';
import { RenewalOrder } from './renewal-order.js';
import { TimeOffsets } from './time-offsets.js';

/** A lease in a snapshot. Its keys are derived from the versions that name it. */
export type PinnedLease = Pick<Lease, 'keyspace' | 'id' | 'ttlMs' | 'deadline'> & {
  readonly owner?: string | undefined;
};

/** A lease that left its group in a split, with the keys that it had then. */
export type LeavingLease = PinnedLease & Pick<Lease, 'keys' | 'mayBePostponed' | 'loggedWith'>;

/**
 * The leases of a group, in the order of their grants. Only commands add or remove leases, so all replicas agree. No
 * clock is read here.
 *
 * In the sharded keyspace, a lease id names a vShard, and all keys of the lease are in that vShard. A split therefore
 * moves whole leases.
 */
export class LeaseTable {
  readonly #leases = new Map<number | string, Lease>();
  readonly #orders = new Map<number, RenewalOrder>();
  readonly #byDeadline = new Heap<Lease>(endsBefore);
  /** The clock of the deadlines. */
  time: GroupTime = { loggedMs: 0 };
  /** Shared by the checkpoints since the last call of `noteApplied`. */
  #moment: { appliedAt?: number } = {};
  readonly offsets: TimeOffsets = new TimeOffsets();
  /** Granted since the last commit. */
  #pending: Lease[] = [];
  #attachmentBytes = 0;
  /** Called for each lease that a commit adds. Must not throw. */
  onGranted: ((lease: Lease) => void) | undefined;

  get size(): number {
    return this.#leases.size;
  }

  /** Memory that leases and attachments take, in bytes; an estimate. */
  get bytes(): number {
    return this.#leases.size * LEASE_BYTES + this.#attachmentBytes;
  }

  /** The leases that were granted since the last commit. */
  get uncommitted(): readonly Lease[] {
    return this.#pending;
  }

  /** For an owner, the lease of another does not exist. */
  get(keyspace: number, id: number, owner?: string): Lease | undefined {
    const lease = this.#leases.get(nameOf(keyspace, id));
    return lease?.isOpenTo(owner) === true ? lease : undefined;
  }

  /** All leases, in the order in which they were granted. */
  all(): IterableIterator<Lease> {
    return this.#leases.values();
  }

  /** The leases with a deadline, the earliest first. Valid until the table changes. */
  byDeadline(): IterableIterator<Lease> {
    return ascending(this.#byDeadline, endsBefore);
  }

  /** The lease with the earliest deadline. */
  get firstToEnd(): Lease | undefined {
    return this.#byDeadline.peek();
  }

  /** The leases without a deadline, by their rounded time to live. Rounding limits the lists to a few thousand. */
  orders(): IterableIterator<RenewalOrder> {
    return this.#orders.values();
  }

  /** The list for this time to live. */
  order(ttlMs: number): RenewalOrder {
    const rounded = roundedTtl(ttlMs);
    let order = this.#orders.get(rounded);
    if (order === undefined) this.#orders.set(rounded, (order = new RenewalOrder()));
    return order;
  }

  /** The leases as they are now, for a reader that outlives later changes. */
  pinned(): readonly PinnedLease[] {
    return Array.from(this.#leases.values(), ({ keyspace, id, ttlMs, deadline, owner }) => ({
      keyspace,
      id,
      ttlMs,
      deadline,
      owner,
    }));
  }

  /** Adds a lease, which later commands can use. `rollback` removes it. */
  grant(keyspace: number, id: number, ttlMs: number, owner?: string): Lease {
    const lease = this.load({ keyspace, id, ttlMs, deadline: NO_DEADLINE, owner });
    this.#pending.push(lease);
    return lease;
  }

  /** Adds a lease of a snapshot. */
  load({ keyspace, id, ttlMs, deadline, owner }: PinnedLease): Lease {
    const lease = new Lease(keyspace, id, ttlMs, owner);
    this.#leases.set(nameOf(keyspace, id), lease);
    lease.mayBePostponed = deadline === NO_DEADLINE || ttlMs > POSTPONED_TTL_MS_MAX;
    this.#list(lease, deadline);
    return lease;
  }

  /** All entries so far were applied by this running time of the node. */
  noteApplied(now: number): void {
    this.time.appliedAt ??= now;
    this.#moment.appliedAt ??= now;
    this.offsets.note(this.time.loggedMs, this.time.loggedMs - this.time.appliedAt);
  }

  /**
   * When a lease ends by this replica's own count, from any checkpoint since its deadline was logged. Unlike the
   * group's time, that loses nothing in an election. Leaders confirm keep-alives by a postponed deadline for as long as
   * it is more than the time to live away, so only later checkpoints count for such a one.
   */
  ownEndOf({ deadline, ttlMs, loggedWith, mayBePostponed }: Lease): number {
    const { timeMs = 0, moment } = loggedWith ?? {};
    if (!mayBePostponed) return deadline - this.offsets.highestAfter(Math.max(timeMs, deadline - ttlMs));
    return deadline - Math.max(this.offsets.highestAfter(timeMs), timeMs - (moment?.appliedAt ?? Infinity));
  }

  /** Sets the group's time and the deadlines. Skips leases that no longer exist. */
  checkpoint({ timeMs, leases }: LeaseCheckpointOperation): void {
    this.time = { loggedMs: timeMs };
    if (this.#moment.appliedAt !== undefined) this.#moment = {};
    const loggedWith = { timeMs, moment: this.#moment };
    for (const { keyspace, lease: id, deadline } of leases) {
      const lease = this.get(keyspace, id);
      if (lease === undefined) continue;
      const ownEnd = isCorrection(lease, deadline) ? this.ownEndOf(lease) : Infinity;
      if (deadline === NO_DEADLINE) lease.mayBePostponed = true;
      else if (deadline !== lease.deadline) lease.mayBePostponed = deadline < timeMs + lease.ttlMs + POSTPONED_MS_MIN;
      lease.loggedWith =
        ownEnd === Infinity ? loggedWith : { timeMs, moment: { appliedAt: ownEnd - deadline + timeMs } };
      this.#unschedule(lease);
      this.#list(lease, deadline);
    }
  }

  #list(lease: Lease, deadline: number): void {
    lease.deadline = deadline;
    if (deadline === NO_DEADLINE) this.order(lease.ttlMs).renew(lease);
    else this.#byDeadline.push(lease);
  }

  #unschedule(lease: Lease): void {
    if (lease.deadline === NO_DEADLINE) this.order(lease.ttlMs).remove(lease);
    else this.#byDeadline.remove(lease);
  }

  /** Removes the leases of the vShards and keyspaces that leave, and returns them. */
  extract(leaving: SplitHistory): LeavingLease[] {
    const extracted: LeavingLease[] = [];
    for (const lease of this.#leases.values()) {
      const { keyspace, id, ttlMs, deadline, owner, keys, mayBePostponed, loggedWith } = lease;
      const leaves =
        keyspace === SHARDED_KEYSPACE ? leaving.hasLeft(vshardOfLease(id)) : childWith(leaving, keyspace) !== undefined;
      if (!leaves) continue;
      extracted.push({ keyspace, id, ttlMs, deadline, owner, keys, mayBePostponed, loggedWith });
      this.remove(lease);
    }
    return extracted;
  }

  /** Adds a lease that left another table, and takes over its set of keys. */
  inherit(lease: LeavingLease): void {
    const { keys, mayBePostponed, loggedWith } = lease;
    Object.assign(this.load(lease), { keys, mayBePostponed, loggedWith });
    this.#attachmentBytes += attachmentBytes(lease.keys);
  }

  /** Removes a lease whose keys are gone. */
  remove(lease: Lease): void {
    if (!this.#leases.delete(nameOf(lease.keyspace, lease.id))) return;
    this.#attachmentBytes -= attachmentBytes(lease.keys);
    lease.keys = undefined;
    this.#unschedule(lease);
  }

  /** Makes the leases that were granted since the last commit known to the leader's clock. */
  commit(): void {
    if (this.#pending.length === 0) return;
    const granted = this.#pending;
    this.#pending = [];
    for (const lease of granted) this.onGranted?.(lease);
  }

  /** Removes the leases that were granted since the last commit. */
  rollback(): void {
    for (const lease of this.#pending) this.remove(lease);
    this.#pending = [];
  }

  /** Moves a key from one lease to another; 0 means no lease. */
  moved(key: string, keyspace: number, from: number, to: number): void {
    if (from === to) return;
    if (from !== 0 && this.get(keyspace, from)?.keys?.delete(key) === true)
      this.#attachmentBytes -= attachmentBytes([key]);
    const lease = to === 0 ? undefined : this.get(keyspace, to);
    if (lease === undefined) return;
    lease.keys ??= new Set();
    lease.keys.add(key);
    this.#attachmentBytes += attachmentBytes([key]);
  }
}

/**
 * Whether a leader has only brought a deadline closer to the real end. No keep-alive does that to one that was not
 * postponed, so a replica's own count still holds.
 */
function isCorrection(lease: Lease, deadline: number): boolean {
  const hasBoth = deadline !== NO_DEADLINE && lease.deadline !== NO_DEADLINE;
  return hasBoth && lease.mayBePostponed && deadline < lease.deadline - POSTPONED_MS_MIN;
}

function attachmentBytes(keys: Iterable<string> = []): number {
  let bytes = 0;
  for (const key of keys) bytes += ATTACHMENT_BYTES + key.length;
  return bytes;
}

function endsBefore(a: Lease, b: Lease): boolean {
  return (a.deadline - b.deadline || a.id - b.id || a.keyspace - b.keyspace) < 0;
}

/** Most leases are in the sharded keyspace, where the id alone is the map key. */
function nameOf(keyspace: number, id: number): number | string {
  return keyspace === SHARDED_KEYSPACE ? id : `${keyspace}/${id}`;
}
