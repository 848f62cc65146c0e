import type { CompareTarget, Consistency, SortOrder, SortTarget } from '@flotilla/protocol';
import type { Lock } from '../lock/lock.js';
import type { BytesLike } from './arguments.js';
import type { KeySelector } from './key-selector.js';
import type { KeyValuePair } from './key-value-pair.js';
import type { ON_UNKNOWN, Resend } from './resend.js';

/** Options for every call. */
export interface CallOptions {
  /** Aborts the call. A write that may have been sent rejects with outcome `unknown`. */
  readonly signal?: AbortSignal;
  /** Timeout in ms (default: the client's `requestTimeoutMs`). */
  readonly timeoutMs?: number;
  /** @internal Called before a write rejects with the outcome `unknown`, if it is safe to send it again. */
  readonly [ON_UNKNOWN]?: (resend: Resend) => void;
}

/** Options for every call on keys. */
export interface KeyCallOptions extends CallOptions {
  /**
   * 0 (default): spread over all groups by key. Any other number lives in the group that its lowest 20 bits name.
   * `client.keyspace(name)` chooses the group for you.
   */
  readonly keyspace?: number;
}

/** Options for every write. */
export interface WriteOptions extends KeyCallOptions {
  /** Writes only while this lock or leadership is held. Otherwise the call rejects with LeaseExpired. */
  readonly lock?: Lock;
  /**
   * Names one write, in 1 to 255 characters of ASCII. Its repeats within ten minutes, from any process, are not applied
   * again, and get the first result. Another write with the same key is refused. It does not go with `lock`.
   */
  readonly idempotencyKey?: string | undefined;
}

/** The conditions of a single write. With one, the result has `succeeded`. */
interface Conditions {
  /** Writes only if the key does not exist. */
  readonly ifMissing?: boolean;
  /** Writes only if the key is as `get` returned it: this pair, one of this `modRevision`, or, for undefined, none. */
  readonly ifUnchanged?: Pick<KeyValuePair, 'key' | 'modRevision'> | number | undefined;
}

/** Options for `add`, `min` and `max`. */
export interface NumberOptions extends WriteOptions {
  /** Deletes the key this long after the write, in ms, unless it has an expiry that is kept. */
  readonly ttlMs?: number;
  /** Keeps the key's expiry or lease (default true). */
  readonly keepTtl?: boolean;
}

/** Options for `put`. */
export interface PutOptions extends WriteOptions, Conditions {
  /** Writes only if the key exists. The result has `succeeded`. */
  readonly ifExists?: boolean;
  /** Deletes the key this long after the write, in ms; never earlier. Default: it does not expire, even if it did. */
  readonly ttlMs?: number;
  /**
   * Keeps the key's expiry or lease. `ttlMs` then applies only to a key that has neither. Without a finite `ttlMs`,
   * a key that is missing or has expired is refused with InvalidArgument. `ifExists` skips it instead.
   */
  readonly keepTtl?: boolean;
  /** Also returns the previous pair, or the present one if a condition fails. */
  readonly prevKv?: boolean;
  /** Keeps the present value, which must exist; the value given must be empty. */
  readonly ignoreValue?: boolean;
  /** Attaches the key to a lease; 0 (default): to none. */
  readonly lease?: number;
}

/** Options for every read. */
interface ReadOptions extends KeyCallOptions {
  /** The consistency of the read (default `linearizable`). Later pages use the same revisions as the first. */
  readonly consistency?: Consistency;
  /** Leaves values out. */
  readonly keysOnly?: boolean;
  /** Also reads the time until each key expires, into `ttlMs` of its pair. */
  readonly withTtl?: boolean;
}

/** Options for `get`. */
export interface GetOptions extends ReadOptions {
  /** As of this revision of the key's group; default: now. */
  readonly revision?: number;
}

/** Options for `delete`. */
export interface DeleteOptions extends WriteOptions, Pick<Conditions, 'ifUnchanged'> {
  /** Also returns the deleted pairs. */
  readonly prevKv?: boolean;
}

/** Options for `range` and `scan`. */
interface RangeReadOptions extends ReadOptions {
  /**
   * Shows the whole range as it was at one moment of the call; otherwise each group is read at its own moment. Rejects
   * with Conflict if writes never pause for a round trip. Pages that follow by cursor show the moment of the first.
   */
  readonly atomic?: boolean;
}

/** Options for `range`. */
export interface RangeOptions extends RangeReadOptions {
  /** Maximum number of pairs in the page (default 1,000). */
  readonly limit?: number;
  /** The field to sort by (default `key`). Only pages by key can be continued by a cursor. */
  readonly sortTarget?: SortTarget;
  /** Direction (default ascending). */
  readonly sortOrder?: SortOrder;
  /** Returns only the count. */
  readonly countOnly?: boolean;
  /** Reads at this revision. The range must be within one hash tag, or a keyspace other than 0. */
  readonly revision?: number;
  /** Continues after the page that returned this cursor, at the same revisions. */
  readonly cursor?: string | undefined;
  /** Bounds of revisions, both inclusive; only for ranges in one group. */
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
}

/** Options for `scan`. */
export interface ScanOptions extends RangeReadOptions {
  /** `descend`: from the last key to the first. */
  readonly sortOrder?: SortOrder;
  /** Continues an earlier scan. */
  readonly cursor?: string | undefined;
  /** Maximum number of buffered pairs across all groups (default 4,096; at least one for each server). */
  readonly bufferedPairsMax?: number;
}

/**
 * The target of `compact`: the history of one group, of a numbered keyspace's group, or of all groups up to a cursor's
 * revisions.
 */
export type CompactTarget =
  | { readonly group: number; readonly revision: number }
  | { readonly keyspace: number; readonly revision: number }
  | { readonly cursor: string; readonly selector: KeySelector; readonly keyspace?: number };

/** The comparison operator of a condition. */
export type Relation = '=' | '!=' | '>' | '<' | '>=' | '<=';

/** A condition of a transaction; over a range it must hold for every key. A key that is absent compares as 0. */
export interface CompareSpec {
  readonly key: BytesLike;
  /** End of a range, exclusive. */
  readonly end?: BytesLike;
  readonly target: CompareTarget;
  readonly relation: Relation;
  /** A number for `version`, `create` and `mod`; for `value`, bytes and text compare byte by byte, numbers by size. */
  readonly operand: number | bigint | BytesLike;
}

/** An operation of a transaction. Made by {@link op}, or written out. */
export type TxnOpSpec =
  | {
      readonly kind: 'put';
      readonly key: BytesLike;
      readonly value: BytesLike;
      readonly options?: Omit<PutOptions, keyof WriteOptions | keyof Conditions>;
    }
  | {
      readonly kind: 'add' | 'min' | 'max';
      readonly key: BytesLike;
      readonly value: number | bigint;
      readonly options?: Omit<NumberOptions, keyof WriteOptions>;
    }
  | {
      readonly kind: 'range';
      readonly selector: KeySelector;
      readonly options?: Omit<RangeOptions, keyof KeyCallOptions | 'cursor' | 'consistency' | 'atomic'>;
    }
  | {
      readonly kind: 'delete';
      readonly selector: KeySelector;
      readonly options?: Omit<DeleteOptions, keyof WriteOptions | keyof Conditions>;
    }
  | { readonly kind: 'txn'; readonly txn: TxnSpec };

/** Runs `success` if all conditions hold, and `failure` otherwise. Atomic, within one named keyspace or one vShard. */
export interface TxnSpec {
  readonly compares?: readonly CompareSpec[];
  readonly success?: readonly TxnOpSpec[];
  readonly failure?: readonly TxnOpSpec[];
}
