import type { BytesLike } from '../data/arguments.js';
import type { KeyCallOptions } from '../data/requests.js';

/** Options for `lease`. */
export interface LeaseOptions extends KeyCallOptions {
  /** How long the lease outlives its owner, in ms (default 10,000; at least 1,000). */
  readonly ttlMs?: number;
  /**
   * A key that will be attached. In keyspace 0 it decides which other keys can be: those with the same hash tag, such
   * as `{user:7}`. In another keyspace any key can, and this may be left out.
   */
  readonly key?: BytesLike;
}

/**
 * A lease that this client keeps alive: keys that are put with `{ lease: lease.id }` are deleted when it ends. It ends
 * by `release`, by `client.close()`, or when the client did not reach the cluster for the time to live.
 */
export interface Lease extends AsyncDisposable {
  /** For the option `lease` of `put`. */
  readonly id: number;
  readonly ttlMs: number;
  /**
   * Aborts with an error when the lease is lost. Reading `aborted` checks the clock, so a paused process learns of the
   * loss before it continues.
   */
  readonly signal: AbortSignal;
  /**
   * Ends the lease and deletes its keys. Never rejects: a lease that cannot be ended now ends after its time to live.
   */
  release(): Promise<void>;
}

/** The state of a lease in the cluster. */
export interface LeaseInfo {
  readonly id: number;
  readonly ttlMs: number;
  /** Time until the lease ends, unless it is kept alive. */
  readonly remainingMs: number;
  /** Number of attached keys. */
  readonly keyCount: number;
  /** The attached keys; only if one lease was asked for. */
  readonly keys?: readonly Uint8Array[];
}

/** Leases by id, for manual keep-alives and for operators. */
export interface Leases {
  /** Grants a lease without keeping it alive. */
  grant(options?: LeaseOptions): Promise<{ readonly id: number; readonly ttlMs: number }>;
  /** Renews a lease. Resolves to its time to live, or to 0 if the lease has ended. */
  keepAlive(id: number, options?: KeyCallOptions): Promise<number>;
  /**
   * Ends a lease and deletes its keys, for example to take a lock from its holder. Rejects with LeaseExpired if the
   * lease has ended.
   */
  revoke(id: number, options?: KeyCallOptions): Promise<void>;
  /** Reads a lease with its keys; undefined if it has ended. */
  get(id: number, options?: KeyCallOptions): Promise<LeaseInfo | undefined>;
  /** Reads all leases of a keyspace, at most 10,000 of each group. */
  list(options?: KeyCallOptions): Promise<readonly LeaseInfo[]>;
}
