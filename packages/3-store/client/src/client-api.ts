import type { AdminClient } from './admin/admin-api.js';
import type { BytesLike } from './data/arguments.js';
import type { KeySelector } from './data/key-selector.js';
import type { KeyValuePair } from './data/key-value-pair.js';
import type {
  CallOptions,
  CompactTarget,
  DeleteOptions,
  GetOptions,
  PutOptions,
  RangeOptions,
  ScanOptions,
  TxnSpec,
  WriteOptions,
} from './data/requests.js';
import type { DeleteResult, PutResult, RangeResult, TxnResult, WriteResult } from './data/results.js';
import type { TxnBuilder } from './data/txn-builder.js';
import type { Watch, WatchOptions } from './watch/watch-api.js';

/**
 * The key-value API. `FlotillaClient` implements it, and tests can substitute their own. Every method rejects with a
 * FlotillaError whose `outcome` says whether a write may have been applied.
 */
export interface KeyValueClient extends AsyncDisposable {
  readonly admin: AdminClient;
  /** Writes a key, and resolves once the write is durable. `FlotillaClient.put` has the defaults and errors. */
  put(key: BytesLike, value: BytesLike, options?: PutOptions): Promise<PutResult>;
  /** Reads a key. Resolves to undefined if it does not exist. */
  get(key: BytesLike, options?: GetOptions): Promise<KeyValuePair | undefined>;
  /**
   * Deletes a key or a range of any size. Each group deletes up to 100,000 keys atomically, and more in steps. If the
   * call fails after a part, its outcome is `unknown`, and `details.deleted` of the error counts that part.
   */
  delete(selector: KeySelector, options?: DeleteOptions): Promise<DeleteResult>;
  /**
   * Reads one sorted page of a range, across all groups. They are read at different moments, unless `atomic` is set.
   */
  range(selector: KeySelector, options?: RangeOptions): Promise<RangeResult>;
  /**
   * Iterates over a range in key order, across all groups and with bounded memory. The groups are read at different
   * moments, unless `atomic` is set.
   */
  scan(selector: KeySelector, options?: ScanOptions): AsyncIterable<KeyValuePair>;
  /** Begins a transaction. */
  txn(): TxnBuilder;
  /** Runs a transaction. Rejects with TxnSpansVShards if its keys are in different vShards of keyspace 0. */
  txn(spec: TxnSpec, options?: WriteOptions): Promise<TxnResult>;
  /** Drops history. Older revisions can no longer be read or watched. */
  compact(target: CompactTarget, options?: CallOptions): Promise<readonly WriteResult[]>;
  /** Yields each later change of a key or a range once, in the order of its group. */
  watch(selector: KeySelector, options?: WatchOptions): Watch;
  /** Closes the client. Pending calls reject with `Shutdown`. */
  close(): Promise<void>;
}

/** The calls on which locks, updates and the directory of keyspaces are built. */
export type KeyAccess = Omit<KeyValueClient, 'admin' | 'compact' | 'close' | keyof AsyncDisposable>;
