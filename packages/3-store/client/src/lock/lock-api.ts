import type { Bytes } from '../data/key-value-pair.js';
import type { BytesLike } from '../data/arguments.js';
import type { KeyCallOptions } from '../data/requests.js';
import type { Lock } from './lock.js';

/** Options for `tryLock`. */
export interface TryLockOptions extends KeyCallOptions {
  /** How long the lock outlives a holder that died, in ms (default 10,000; at least 1,000). */
  readonly ttlMs?: number;
  /** Takes a shared lock, which many readers can hold together (default false). */
  readonly shared?: boolean;
  /** Identifies the holder to other clients (default: the client's `lockHolder`). */
  readonly value?: BytesLike;
}

/** Options for `lock`. `timeoutMs` is how long to wait for the lock; by default there is no limit. */
export type LockOptions = TryLockOptions;

/** Work that runs under a lock. */
export type LockCallback<T> = (lock: Lock) => T | Promise<T>;

/** The leader of an election. */
export interface Leader {
  /** The value that the leader published, as text. If that is not UTF-8, use `bytes`. */
  readonly value: string;
  /** The value as it is stored. Not enumerable. */
  readonly bytes: Bytes;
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

/** Options for `lockNames`. The timeout is for each page. */
export interface LockNamesOptions extends KeyCallOptions {
  /** Only the names that begin with it. */
  readonly prefix?: BytesLike;
  /** Lists elections instead of locks (default false). */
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
