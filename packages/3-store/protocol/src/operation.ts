import type { KeyCheckpointOperation } from './key-checkpoint.js';
import type { KeyRange } from './key-range.js';
import type {
  LeaseAnswer,
  LeaseGrantAnswer,
  LeaseGrantOperation,
  LeaseReadOperation,
  LeaseWriteOperation,
} from './lease-operation.js';

/** A key with its value, in etcd v3's words. */
export interface KeyValue {
  readonly key: Uint8Array;
  /** Empty where only keys were asked for. */
  readonly value: Uint8Array;
  /** Revision of the write that created the key, since it was last absent. */
  readonly createRevision: number;
  /** Revision of its last write. */
  readonly modRevision: number;
  /** 1 at creation, one more at each write; begins again after a delete. */
  readonly version: number;
  /** The lease that the key is attached to; 0: none. */
  readonly lease: number;
  /** Time until the key expires, in ms. Only if the read asked for it, and the key has an expiry. */
  readonly ttlMs?: number;
}

/** The field by which the result of a range is sorted. */
export type SortTarget = 'key' | 'version' | 'create' | 'mod' | 'value';
/** Direction of a sort. `none` means ascending. Ties are ordered by key, ascending. */
export type SortOrder = 'none' | 'ascend' | 'descend';

/** Reads a key or a range. */
export interface RangeOperation extends KeyRange {
  readonly kind: 'range';
  /** Reads the state as of this revision; 0: as it is now. */
  readonly revision: number;
  /** Maximum number of pairs, applied after sorting. 0: no limit. */
  readonly limit: number;
  readonly sortTarget: SortTarget;
  readonly sortOrder: SortOrder;
  /** Leaves values out. */
  readonly keysOnly: boolean;
  /** Returns only the count. */
  readonly countOnly: boolean;
  /**
   * `total`: all keys in the range, whatever limit and filters say; `returned`: those in the answer, so that a scan can
   * stop early.
   */
  readonly count: 'total' | 'returned';
  /** Bounds of revisions, both inclusive; 0: none. They filter what the range found. */
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
  /** Also returns the time to live that each key has left. */
  readonly withTtl?: boolean;
  /** Yields only keys, and never enters the log. */
  readonly listing?: Listing;
}

/** Makes a range one of the reads behind `list` and `find`. */
export interface Listing {
  /**
   * `instances`: one key for each instance, which sorts as its own key does; the range is of such keys. `entries`: the
   * entries that an index had at the revision, of the instances that the search still finds, and the present entries of
   * those that it did not find then. `moved`: the entries that instances have got since the revision, if they existed
   * at it.
   */
  readonly of: 'instances' | 'entries' | 'moved';
  /** The stored keys of the whole listing. The range is what is left of it. */
  readonly within: { readonly key: Uint8Array; readonly end: Uint8Array };
}

/** When a written key expires. Without either field it never does. */
export interface Expiry {
  /** The key is deleted this long after the write, in ms. */
  readonly ttlMs?: number;
  /** Keeps the key's expiry or lease. `ttlMs` then applies only to a key that has neither. */
  readonly keepTtl?: boolean;
}

/** Writes a key. */
export interface PutOperation extends Expiry {
  readonly kind: 'put';
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Attaches the key to a lease; 0: to none, and detaches it from any. */
  readonly lease: number;
  /** Set by the leader: the key belongs to a typed machine, whose indexes must follow it. */
  readonly isOfMachine?: boolean;
  /** Set with it: searches go on while the leader indexes the instance. */
  readonly keepsMarks?: boolean;
  /** Set with them from cluster level 12: the effects of the instance wait, since it is a copy. */
  readonly marksCopy?: boolean;
  /** Set by the leader, for `keepTtl` without `ttlMs`: the command fails if the key does not exist. */
  readonly needsKey?: boolean;
  /** Also returns the previous pair. */
  readonly prevKv: boolean;
  /** Keeps the present value, which must exist; `value` must be empty. */
  readonly ignoreValue: boolean;
}

/** Changes the number that a key holds as decimal text. A key that does not exist takes the operand. */
export interface NumberOperation extends Expiry {
  readonly kind: 'number';
  readonly action: 'add' | 'min' | 'max';
  readonly key: Uint8Array;
  /** Decimal text. */
  readonly operand: Uint8Array;
  /** The result must be an integer. Otherwise it must be within ±(2^53 - 1). */
  readonly isBigInt: boolean;
}

/** Deletes a key or a range. */
export interface DeleteRangeOperation extends KeyRange {
  readonly kind: 'deleteRange';
  /** Also returns the deleted pairs. */
  readonly prevKv: boolean;
  /** Leaves Flotilla's own keys in place. The leader sets it for a range that does not name them. */
  readonly sparesReserved?: boolean;
}

/** The field that a compare tests. */
export type CompareTarget = 'version' | 'create' | 'mod' | 'value';
/** The comparison operator of a condition. */
export type CompareRelation = 'equal' | 'notEqual' | 'greater' | 'less' | 'atLeast' | 'atMost';

/**
 * One condition of a transaction. Over a range it must hold for every key. Where nothing is found, numbers compare as 0
 * and a compare of values does not hold.
 */
export interface Compare extends KeyRange {
  readonly target: CompareTarget;
  readonly relation: CompareRelation;
  /** A number for `version`, `create` and `mod`, bytes for `value`. */
  readonly operand: number | Uint8Array;
  /** Value and operand are compared as decimal numbers. A key that does not exist counts as 0. */
  readonly isNumeric?: boolean;
}

/**
 * Runs `success` if all compares hold, else `failure`, atomically and with at most one new revision. All compares,
 * including nested ones, see the state before the first operation. Operations run in order, and each sees the earlier
 * ones.
 */
export interface TxnOperation {
  readonly kind: 'txn';
  readonly compares: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

/** An operation that a transaction can contain. */
export type Operation =
  | RangeOperation
  | PutOperation
  | NumberOperation
  | DeleteRangeOperation
  | TxnOperation
  | LeaseGrantOperation;

/** Drops history: afterwards no revision below `revision` can be read or watched. Concerns the whole group. */
export interface CompactOperation {
  readonly kind: 'compact';
  readonly revision: number;
}

/** Runs a command of a typed state machine on the instance that is stored at `key`. The store does not read `body`. */
export interface CallOperation {
  readonly kind: 'call';
  readonly key: Uint8Array;
  readonly body: Uint8Array;
  /**
   * Set by the leader once it has run the command; `body` then holds the changes. `frees` says that the instance does
   * not grow, so that a full quota admits them.
   */
  readonly effect?: 'grows' | 'frees';
}

/** Like a call, but only reads. */
export interface QueryOperation extends Omit<CallOperation, 'kind' | 'effect'> {
  readonly kind: 'query';
}

/** Makes a named keyspace usable, or takes one step of its drop. */
export type KeyspaceOperation = { readonly kind: 'keyspaceCreate' } | { readonly kind: 'keyspaceDrop' };

/**
 * An operation on one keyspace. It is proposed to a group; a range, a query, a keep-alive and a list of leases are read
 * from the group instead.
 */
export interface Command {
  readonly keyspace: number;
  readonly operation:
    | Operation
    | CompactOperation
    | LeaseWriteOperation
    | LeaseReadOperation
    | KeyCheckpointOperation
    | CallOperation
    | QueryOperation
    | KeyspaceOperation;
  /** For an operation on all vShards of a group: how many splits of the group the client knows (default 0). */
  readonly splits?: number;
  /** The write fails with LeaseExpired unless this lease of the keyspace exists, and with `needsKey` has a key. */
  readonly guard?: { readonly lease: number; readonly needsKey: boolean };
  /** The subject of the token that sent it. Leases that it grants are this owner's, and it can use no others. */
  readonly owner?: string;
  /** The group's time, by the leader of this term. Only the leader sets it, where a time to live needs it. */
  readonly time?: {
    readonly term: number;
    readonly timeMs: number;
    /** The time of keys, which have a clock of their own . */
    readonly keyTimeMs?: number | undefined;
  };
  /** Only the leader sets it, at a full quota. The command then fails with QuotaExceeded if it adds data. */
  readonly fullQuota?: {
    readonly quota: string;
    readonly used: number;
    readonly limit: number;
    /** The member that is full, unless it is the leader. */
    readonly node?: number | undefined;
    /** Bytes that the command may add to locks, and to the reserved keyspaces. */
    readonly lockBytes: number;
    readonly recordBytes: number;
  };
}

/** Answer to a range. */
export interface RangeAnswer {
  readonly kind: 'range';
  readonly kvs: readonly KeyValue[];
  /** See {@link RangeOperation.count}. */
  readonly count: number;
  /** The answer was cut off by the limit or by its size. */
  readonly more: boolean;
  /** For a merged read: what became of each group, in the order of the request. */
  readonly outcomes?: readonly GroupOutcome[];
}

/** What became of a group in a merged read. */
export interface GroupOutcome {
  /** `refused`: the page lacks the group. It says why if it is asked alone. */
  readonly state: 'refused' | 'empty' | 'found';
  /** The present revision of the group. If it was refused: its leader, or 0. */
  readonly value: number;
}

export interface PutAnswer {
  readonly kind: 'put';
  readonly prevKv: KeyValue | undefined;
}

export interface NumberAnswer {
  readonly kind: 'number';
  /** The new value, as decimal text. */
  readonly value: Uint8Array;
  /** As in the operation. */
  readonly isBigInt: boolean;
}

export interface DeleteRangeAnswer {
  readonly kind: 'deleteRange';
  readonly deleted: number;
  /** Ascending by key; empty unless asked for. */
  readonly prevKvs: readonly KeyValue[];
}

export interface TxnAnswer {
  readonly kind: 'txn';
  /** The compares held, so `success` ran. */
  readonly succeeded: boolean;
  /** One for each operation that ran. */
  readonly answers: readonly OperationAnswer[];
}

/** The result of an {@link Operation}. */
export type OperationAnswer = RangeAnswer | PutAnswer | NumberAnswer | DeleteRangeAnswer | TxnAnswer | LeaseGrantAnswer;

export interface CompactAnswer {
  readonly kind: 'compact';
}

/** Answer to a call or a query. */
export type CallAnswer =
  | { readonly kind: 'call'; readonly result: Uint8Array }
  | { readonly kind: 'query'; readonly result: Uint8Array };

/** `created` is false if the keyspace existed. `more`: the drop needs another step. */
export type KeyspaceAnswer =
  | { readonly kind: 'keyspaceCreate'; readonly created: boolean }
  | { readonly kind: 'keyspaceDrop'; readonly deleted: number; readonly more: boolean };

/** The result of a command. */
export interface CommandAnswer {
  /** The group's revision after the command (etcd's header revision). */
  readonly revision: number;
  readonly answer: OperationAnswer | CompactAnswer | LeaseAnswer | CallAnswer | KeyspaceAnswer;
}

/** Creates a range operation. By default it reads the current state without limit, sorting or filters. */
export function rangeOperation(
  range: KeyRange,
  options: Partial<Omit<RangeOperation, 'kind' | 'key' | 'end'>> = {},
): RangeOperation {
  return {
    kind: 'range',
    key: range.key,
    end: range.end,
    revision: options.revision ?? 0,
    limit: options.limit ?? 0,
    sortTarget: options.sortTarget ?? 'key',
    sortOrder: options.sortOrder ?? 'none',
    keysOnly: options.keysOnly ?? false,
    countOnly: options.countOnly ?? false,
    count: options.count ?? 'total',
    minModRevision: options.minModRevision ?? 0,
    maxModRevision: options.maxModRevision ?? 0,
    minCreateRevision: options.minCreateRevision ?? 0,
    maxCreateRevision: options.maxCreateRevision ?? 0,
    ...(options.withTtl === true && { withTtl: true }),
    ...(options.listing && { listing: options.listing }),
  };
}

/** Creates a put operation, by default without a lease or `prevKv`. */
export function putOperation(
  key: Uint8Array,
  value: Uint8Array,
  options: Partial<Omit<PutOperation, 'kind' | 'key' | 'value'>> = {},
): PutOperation {
  return {
    kind: 'put',
    key,
    value,
    lease: options.lease ?? 0,
    prevKv: options.prevKv ?? false,
    ignoreValue: options.ignoreValue ?? false,
    ...expiryOf(options),
  };
}

/** The fields of an expiry that have an effect; undefined if none has. */
export function expiryOf({
  ttlMs,
  keepTtl,
}: { readonly [Name in keyof Expiry]?: Expiry[Name] | undefined }): Expiry | undefined {
  if (keepTtl !== true) return ttlMs === undefined ? undefined : { ttlMs };
  return ttlMs === undefined ? { keepTtl } : { ttlMs, keepTtl };
}

/** Creates a delete operation, by default without `prevKv`. */
export function deleteRangeOperation(
  range: KeyRange,
  options: { readonly prevKv?: boolean } = {},
): DeleteRangeOperation {
  return { kind: 'deleteRange', key: range.key, end: range.end, prevKv: options.prevKv ?? false };
}

/** Whether an operation reads, compares or deletes more than single keys, so that its cost depends on the data. */
export function hasRange(operation: Command['operation']): boolean {
  if (operation.kind !== 'txn') return 'end' in operation && operation.end !== undefined;
  const { compares, success, failure } = operation;
  return compares.some(({ end }) => end !== undefined) || success.some(hasRange) || failure.some(hasRange);
}

export function mayAddData(operation: Command['operation']): boolean {
  if (operation.kind === 'txn') return operation.success.some(mayAddData) || operation.failure.some(mayAddData);
  return ['put', 'number', 'call', 'leaseGrant', 'keyspaceCreate'].includes(operation.kind);
}
