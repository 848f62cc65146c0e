import { VSHARD_COUNT, vshardOfKey } from '@flotilla/routing';
import { SHARDED_KEYSPACE } from './keyspace.js';

/**
 * Creates a lease. In the sharded keyspace a lease belongs to the vShard that the lowest 10 bits of its id name, and
 * only keys of that vShard can be attached to it; in a pinned keyspace any key can.
 */
export interface LeaseGrantOperation {
  readonly kind: 'leaseGrant';
  /** Chosen by the client, at random: see {@link leaseOfVshard}. */
  readonly lease: number;
  /** How long the lease lives without a keep-alive, in ms. */
  readonly ttlMs: number;
  /** Keeps `ttlMs` from being rounded up. The leader sets it . */
  readonly isExact?: boolean;
  /** The lease only guards writes under a lock, and the lock's next holder may revoke it, whoever that is. */
  readonly isPermit?: boolean;
}

/** The owner of permits. A command in this name can revoke a permit, and no other lease. */
export const NOBODY = '';
/** Characters of an owner. */
export const OWNER_LENGTH_MAX = 32;

/** Ends a lease and deletes its keys, in one revision. */
export interface LeaseRevokeOperation {
  readonly kind: 'leaseRevoke';
  readonly lease: number;
}

/** A lease by its full name. */
export interface LeaseName {
  readonly keyspace: number;
  readonly lease: number;
}

/** Ends expired leases and deletes their keys, in one revision. Only the group's leader proposes it. */
export interface LeaseExpireOperation {
  readonly kind: 'leaseExpire';
  readonly leases: readonly LeaseName[];
}

/** The deadline of a lease whose keep-alives are not logged. */
export const NO_DEADLINE = 0;

/** Sets the group's time, and the deadlines of leases in that time. Only the group's leader proposes it. */
export interface LeaseCheckpointOperation {
  readonly kind: 'leaseCheckpoint';
  /** The leader's term. In an entry of another term, the checkpoint is stale and is refused. */
  readonly term: number;
  readonly timeMs: number;
  readonly leases: readonly (LeaseName & { readonly deadline: number })[];
}

/** Restarts the time to live of leases. It is sent to the leader as a read. */
export interface LeaseKeepAliveOperation {
  readonly kind: 'leaseKeepAlive';
  readonly leases: readonly number[];
}

/** Reads leases of a keyspace from the group's leader. */
export interface LeaseListOperation {
  readonly kind: 'leaseList';
  /** The lease to read, with its keys; 0: all leases that the group has of the keyspace, without their keys. */
  readonly lease: number;
}

/** Answer to a grant. */
export interface LeaseGrantAnswer {
  readonly kind: 'leaseGrant';
  /** The granted time to live: the requested one, rounded up to three digits unless the grant `isExact`. */
  readonly ttlMs: number;
}

/** Answer to a revocation, and to an expiry. */
export interface LeaseEndAnswer {
  readonly kind: 'leaseRevoke' | 'leaseExpire';
  /** Keys that were deleted. */
  readonly deleted: number;
}

/** Answer to a keep-alive. */
export interface LeaseKeepAliveAnswer {
  readonly kind: 'leaseKeepAlive';
  /** The time to live of each lease, in the order of the request; 0: the lease has ended. */
  readonly ttlMs: readonly number[];
}

/** A lease as its leader sees it. */
export interface LeaseState {
  readonly lease: number;
  readonly ttlMs: number;
  /** The time until the lease expires without a keep-alive; 0: it is about to expire. */
  readonly remainingMs: number;
  /** Number of keys that are attached. */
  readonly keyCount: number;
}

/** Answer to a list of leases. */
export interface LeaseListAnswer {
  readonly kind: 'leaseList';
  readonly leases: readonly LeaseState[];
  /** There are more leases than one answer holds. */
  readonly more: boolean;
  /** Keys of the one lease that was asked for, ascending. */
  readonly keys: readonly Uint8Array[];
}

/** Operations on leases that are proposed. */
export type LeaseWriteOperation =
  | LeaseGrantOperation
  | LeaseRevokeOperation
  | LeaseExpireOperation
  | LeaseCheckpointOperation;
/** Operations on leases that are read. */
export type LeaseReadOperation = LeaseKeepAliveOperation | LeaseListOperation;
/** Answers to operations on leases. */
export type LeaseAnswer = LeaseGrantAnswer | LeaseEndAnswer | LeaseKeepAliveAnswer | LeaseListAnswer;

/** Shortest time to live, in ms: a change of leader must fit into it. */
export const LEASE_TTL_MS_MIN = 1_000;
/** Longest time to live, in ms: a year. */
export const LEASE_TTL_MS_MAX = 31_536_000_000;
/** Keys that can be attached to one lease: all of them are deleted in one revision. */
export const LEASE_KEYS_MAX = 50_000;
/** Leases in one keep-alive, checkpoint, expiry or list. */
export const LEASES_AT_ONCE_MAX = 10_000;

const ORDINALS = 2 ** 43;

/** A lease id of a vShard. @param random - Uniform in [0, 1), so that two clients do not choose the same id */
export function leaseOfVshard(vshard: number, random: number): number {
  return (1 + Math.floor(random * (ORDINALS - 1))) * VSHARD_COUNT + vshard;
}

/** The vShard that a lease of the sharded keyspace belongs to. */
export function vshardOfLease(lease: number): number {
  return lease % VSHARD_COUNT;
}

/** Whether a key can be attached to a lease: in the sharded keyspace both must belong to one vShard. */
export function mayAttach(keyspace: number, lease: number, key: Uint8Array): boolean {
  return keyspace !== SHARDED_KEYSPACE || vshardOfLease(lease) === vshardOfKey(key);
}
