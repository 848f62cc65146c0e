import type { BytesLike } from '../data/arguments.js';
import type { KeyCallOptions } from '../data/requests.js';

/** Options for `tryLock`. */
export interface TryLockOptions extends KeyCallOptions {
  /** How long the lock outlives a holder that died, in ms (default 10,000; at least 1,000). */
  readonly ttlMs?: number;
  /** Takes a shared lock, which many readers can hold together (default false). */
  readonly shared?: boolean;
  /** Identifies the holder to other clients (default: empty). */
  readonly value?: BytesLike;
}

/** Options for `lock`. `timeoutMs` is how long to wait for the lock; by default there is no limit. */
export type LockOptions = TryLockOptions;

/** A lock that is held. Its holder keeps it by keeping the process alive and connected. */
export interface Lock extends AsyncDisposable {
  readonly name: string;
  /**
   * The fencing token: higher than that of every earlier holder. Send it with each protected request. A store that
   * refuses lower numbers than it has seen is safe from holders that were paused and do not know yet that they lost the
   * lock.
   */
  readonly token: number;
  /** Id of the lease that the lock is built on. */
  readonly lease: number;
  /**
   * Aborts when the lock is lost, but not on `release`. Reading `aborted` checks the clock, so a paused process learns
   * of the loss before it continues.
   */
  readonly signal: AbortSignal;
  /** Time until `signal` aborts unless another keep-alive succeeds, in ms. 0 once the lock is lost or released. */
  readonly remainingMs: number;
  /**
   * Passes the lock to the next waiter. Never rejects: a lock that cannot be released now is free after its time to
   * live.
   */
  release(): Promise<void>;
}

/** Work that runs under a lock. */
export type LockCallback<T> = (lock: Lock) => T | Promise<T>;

/** The leader of an election. */
export interface Leader {
  /** The value that the leader published, as text. If that is not UTF-8, use `bytes`. */
  readonly value: string;
  /** The value as it is stored. Not enumerable. */
  readonly bytes: Uint8Array;
  /** The fencing token: higher than that of every earlier leader. */
  readonly token: number;
}

/** A lock holder, a leader, or a waiter. A waiter's `token` is the one that it will hold the lock with. */
export interface Contender extends Leader {
  /** Revoking this lease takes the lock from a holder, and sends a waiter to the end of the queue. */
  readonly lease: number;
  /** It asked for a shared lock. */
  readonly shared: boolean;
  /** It holds the lock, or leads. Otherwise it waits. */
  readonly holds: boolean;
}

/** Options for `contenders`. */
export interface ContendersOptions extends KeyCallOptions {
  /** Reads the election of this name instead of the lock (default false). */
  readonly election?: boolean;
}

/** Options for `elect`. `timeoutMs` is how long to campaign; by default there is no limit. */
export interface ElectOptions extends Omit<LockOptions, 'shared' | 'value'> {
  /** The value that this candidate publishes, such as its address. */
  readonly value?: BytesLike;
}

/** The leadership that this process won in an election. */
export interface Leadership extends Lock {
  /** Changes the value that observers see. Rejects with LeaseExpired if leadership was lost. */
  proclaim(value: BytesLike): Promise<void>;
  /** Passes the leadership to the next candidate. The same as `release`. */
  resign(): Promise<void>;
}
