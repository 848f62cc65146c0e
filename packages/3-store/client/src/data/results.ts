import type { KeyValuePair } from './key-value-pair.js';

/** The position of a write in the history of its group. */
export interface WriteResult {
  readonly group: number;
  /** The group's revision after the write. */
  readonly revision: number;
}

/** The result of `put`. */
export interface PutResult extends WriteResult {
  /** The previous pair, if it was requested and existed. */
  readonly prevKv: KeyValuePair | undefined;
  /** Whether the condition held, so that the key was written. Absent without a condition. */
  readonly succeeded?: boolean;
}

/** The result of `delete`. */
export interface DeleteResult {
  /** Keys that existed. */
  readonly deleted: number;
  /** Ascending by key; empty unless asked for. */
  readonly prevKvs: readonly KeyValuePair[];
  /** The last write of each group involved, ascending. */
  readonly writes: readonly WriteResult[];
  /** Whether the condition held. Absent without a condition. */
  readonly succeeded?: boolean;
}

/** The result of `add`, `min` and `max` has the type of their operand. */
export type NumberLike<N extends number | bigint> = N extends bigint ? bigint : number;

/** One page of `range`. */
export interface RangeResult {
  readonly kvs: readonly KeyValuePair[];
  /** Keys in the range, from where this page begins, whatever the limit. */
  readonly count: number;
  /** Whether more pairs follow this page. */
  readonly more: boolean;
  /**
   * If `more` is true, continues with the next page. Otherwise it can start a watch right after this read. Undefined
   * for counts and for pages that are not sorted by key.
   */
  readonly cursor: string | undefined;
  /** The revision that each group was read at, ascending by group. */
  readonly revisions: readonly WriteResult[];
}

/** The result of one operation in a transaction. */
export type TxnOpResult =
  | { readonly kind: 'put'; readonly prevKv: KeyValuePair | undefined }
  | { readonly kind: 'number'; readonly value: number | bigint }
  | { readonly kind: 'range'; readonly kvs: readonly KeyValuePair[]; readonly count: number; readonly more: boolean }
  | { readonly kind: 'delete'; readonly deleted: number; readonly prevKvs: readonly KeyValuePair[] }
  | { readonly kind: 'txn'; readonly succeeded: boolean; readonly results: readonly TxnOpResult[] };

/** The result of a transaction. */
export interface TxnResult extends WriteResult {
  /** Whether all conditions held, so that `success` ran. */
  readonly succeeded: boolean;
  /** One for each operation that ran, in order. */
  readonly results: readonly TxnOpResult[];
}
