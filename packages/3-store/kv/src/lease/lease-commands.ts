import { FlotillaError } from '@flotilla/errors';
import type { Command, CommandAnswer, LeaseGrantAnswer, LeaseGrantOperation, LeaseName } from '@flotilla/protocol';
import { commandOverLimit, invalidCommand, LEASE_KEYS_MAX, NOBODY } from '@flotilla/protocol/internal';
import type { KvStore } from '../store/kv-store.js';
import { type Lease, roundedTtl } from './lease.js';

/** Adds a lease. @throws {FlotillaError} InvalidArgument if there is one with this id */
export function grantLease(
  store: KvStore,
  { keyspace, owner: sender }: Command,
  { lease, ttlMs, isExact = false, isPermit = false }: LeaseGrantOperation,
): LeaseGrantAnswer {
  if (store.leases.get(keyspace, lease) !== undefined) throw invalidCommand('lease', 'lease already exists');
  const owner = isPermit ? NOBODY : sender;
  // Only the snapshots of a group with a time have owners.
  if (owner !== undefined && store.leases.time.loggedMs === 0)
    throw invalidCommand('lease', "the command lacks the leader's time");
  const granted = store.leases.grant(keyspace, lease, isExact || isPermit ? ttlMs : roundedTtl(ttlMs), owner);
  return { kind: 'leaseGrant', ttlMs: granted.ttlMs };
}

/** Ends a lease and deletes its keys. @throws {FlotillaError} LeaseExpired if there is no such lease */
export function revokeLease(store: KvStore, { keyspace, owner }: Command, id: number): CommandAnswer {
  const lease = store.leases.get(keyspace, id, owner);
  if (lease === undefined) throw leaseExpired(id);
  const deleted = endLease(store, lease);
  return { revision: store.commit(), answer: { kind: 'leaseRevoke', deleted } };
}

/** Ends the leases that the leader found expired. Skips those that no longer exist. */
export function expireLeases(store: KvStore, names: readonly LeaseName[]): CommandAnswer {
  let deleted = 0;
  for (const { keyspace, lease: id } of names) {
    const lease = store.leases.get(keyspace, id);
    if (lease !== undefined) deleted += endLease(store, lease);
  }
  return { revision: store.commit(), answer: { kind: 'leaseExpire', deleted } };
}

/** Ends all leases of a keyspace, and returns how many keys they had. The caller commits. */
export function endLeasesOf(store: KvStore, keyspace: number): number {
  let deleted = 0;
  for (const lease of store.leases.all()) if (lease.keyspace === keyspace) deleted += endLease(store, lease);
  return deleted;
}

/** Refuses a write whose guard does not hold. @throws {FlotillaError} LeaseExpired */
export function checkGuard(store: KvStore, { keyspace, guard, owner }: Command): void {
  if (guard === undefined) return;
  const lease = store.leases.get(keyspace, guard.lease, owner);
  if (lease === undefined || (guard.needsKey && (lease.keys?.size ?? 0) === 0)) throw leaseExpired(guard.lease);
}

/** Sort the keys, because replicas may have attached them in different orders. */
function endLease(store: KvStore, lease: Lease): number {
  const keys = [...(lease.keys ?? [])].sort();
  for (const key of keys) store.delete(key);
  store.leases.remove(lease);
  return keys.length;
}

/** Checks that one more key can be attached to a lease. @throws {FlotillaError} LeaseExpired, LimitExceeded */
export function checkAttachable(store: KvStore, { keyspace, owner }: Command, id: number): void {
  const lease = store.leases.get(keyspace, id, owner);
  // Anybody may revoke a permit, so it must not have keys.
  if (lease === undefined || lease.owner === NOBODY) throw leaseExpired(id);
  const keys = lease.keys?.size ?? 0;
  if (keys >= LEASE_KEYS_MAX) throw commandOverLimit('keys of one lease', LEASE_KEYS_MAX, keys + 1);
}

/** The error for a lease that no longer exists. */
function leaseExpired(lease: number): FlotillaError<'LeaseExpired'> {
  return new FlotillaError('LeaseExpired', {
    message: `requested lease not found: ${lease} has ended, or never existed; nothing was written. Grant a new one`,
    details: { lease },
  });
}
