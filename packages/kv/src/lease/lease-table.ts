import type { SplitHistory } from '@flotilla/routing';
import { SHARDED_KEYSPACE } from '../protocol/keyspace.js';
import { vshardOfLease } from '../protocol/lease-operation.js';
import { ATTACHMENT_BYTES, Lease, LEASE_BYTES } from './lease.js';
import { RenewalOrder } from './renewal-order.js';

/** A lease as a snapshot has it. Its keys follow from the versions that name it. */
export type PinnedLease = Pick<Lease, 'keyspace' | 'id' | 'ttlMs'>;

/** A lease that left its group in a split, with the keys that it had then. */
export type LeavingLease = PinnedLease & Pick<Lease, 'keys'>;

/**
 * The leases of a group, in the order in which they were granted. Only commands change which leases there are, so all
 * replicas agree. No clock is read here.
 *
 * A lease of the sharded keyspace names its vShard in its id, and its keys are of that vShard: a vShard that leaves the
 * group takes whole leases along.
 */
export class LeaseTable {
  readonly #leases = new Map<number | string, Lease>();
  readonly #orders = new Map<number, RenewalOrder>();
  /** Granted since the last commit. */
  #pending: Lease[] = [];
  #attachments = 0;
  /** Called for each lease that a commit adds. Must not throw. */
  onGranted: ((lease: Lease) => void) | undefined;

  get size(): number {
    return this.#leases.size;
  }

  /** Memory that leases and attachments take, in bytes; an estimate. */
  get bytes(): number {
    return this.#leases.size * LEASE_BYTES + this.#attachments * ATTACHMENT_BYTES;
  }

  get(keyspace: number, id: number): Lease | undefined {
    return this.#leases.get(nameOf(keyspace, id));
  }

  /** All leases, in the order in which they were granted. */
  all(): IterableIterator<Lease> {
    return this.#leases.values();
  }

  /**
   * Leases by their time to live, each list in the order in which its leases end. There are few times to live: see
   * `roundedTtl`.
   */
  orders(): IterableIterator<RenewalOrder> {
    return this.#orders.values();
  }

  /** The leases with this time to live. */
  order(ttlMs: number): RenewalOrder {
    let order = this.#orders.get(ttlMs);
    if (order === undefined) this.#orders.set(ttlMs, (order = new RenewalOrder()));
    return order;
  }

  /** The leases as they are now, for a reader that outlives later changes. */
  pinned(): readonly PinnedLease[] {
    return [...this.#leases.values()];
  }

  /** Adds a lease, which takes part in the commands that follow. `rollback` takes it back. */
  grant(keyspace: number, id: number, ttlMs: number): Lease {
    const lease = this.load({ keyspace, id, ttlMs });
    this.#pending.push(lease);
    return lease;
  }

  /** Adds a lease of a snapshot. */
  load({ keyspace, id, ttlMs }: PinnedLease): Lease {
    const lease = new Lease(keyspace, id, ttlMs);
    this.#leases.set(nameOf(keyspace, id), lease);
    this.order(ttlMs).renew(lease);
    return lease;
  }

  /** Removes the leases of the vShards that leave, and returns them. */
  extract(leaving: SplitHistory): LeavingLease[] {
    const extracted: LeavingLease[] = [];
    for (const lease of this.#leases.values()) {
      const { keyspace, id, ttlMs, keys } = lease;
      if (keyspace !== SHARDED_KEYSPACE || !leaving.hasLeft(vshardOfLease(id))) continue;
      extracted.push({ keyspace, id, ttlMs, keys });
      this.remove(lease);
    }
    return extracted;
  }

  /** Adds a lease that left another table, and takes over its set of keys. */
  inherit(lease: LeavingLease): void {
    this.load(lease).keys = lease.keys;
    this.#attachments += lease.keys?.size ?? 0;
  }

  /** Removes a lease whose keys are gone. */
  remove(lease: Lease): void {
    if (!this.#leases.delete(nameOf(lease.keyspace, lease.id))) return;
    this.#attachments -= lease.keys?.size ?? 0;
    lease.keys = undefined;
    this.order(lease.ttlMs).remove(lease);
  }

  /** Makes the leases that were granted since the last commit known to the leader's clock. */
  commit(): void {
    if (this.#pending.length === 0) return;
    const granted = this.#pending;
    this.#pending = [];
    for (const lease of granted) this.onGranted?.(lease);
  }

  /** Takes back the leases that were granted since the last commit. */
  rollback(): void {
    for (const lease of this.#pending) this.remove(lease);
    this.#pending = [];
  }

  /** A live version of a key names a lease now, where the one before named another; 0: none. */
  moved(key: string, keyspace: number, from: number, to: number): void {
    if (from === to) return;
    if (from !== 0 && this.get(keyspace, from)?.keys?.delete(key) === true) this.#attachments--;
    const lease = to === 0 ? undefined : this.get(keyspace, to);
    if (lease === undefined) return;
    lease.keys ??= new Set();
    lease.keys.add(key);
    this.#attachments++;
  }
}

/**
 * The time to live that a lease gets: the wanted one, rounded up to three significant digits. So leases have at most
 * some thousand different times, and looking for those that are over costs little.
 */
export function roundedTtl(ttlMs: number): number {
  let unit = 1;
  while (ttlMs >= 1_000 * unit) unit *= 10;
  return Math.ceil(ttlMs / unit) * unit;
}

/** Most leases are of the sharded keyspace, and found by a number. */
function nameOf(keyspace: number, id: number): number | string {
  return keyspace === SHARDED_KEYSPACE ? id : `${keyspace}/${id}`;
}
