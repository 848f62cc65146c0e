import type { SnapshotMark } from './log-engine.js';

/** A snapshot that is complete, verified and durable. */
export interface StoredSnapshot extends SnapshotMark {
  readonly group: number;
  /** Size of the content in bytes, without header and trailer. */
  readonly size: number;
  /** CRC32C of the content. */
  readonly checksum: number;
}

/** A snapshot that is being written. It becomes visible when `commit` resolves. Make one call at a time. */
export interface SnapshotWriter {
  /** Number of bytes written so far. Above 0 for a resumed partial. */
  readonly offset: number;
  /**
   * Resolves when the chunk was passed on; its array can then be reused.
   *
   * @throws StorageFull, StorageFailed: the partial is deleted
   */
  write(chunk: Uint8Array): Promise<void>;
  /**
   * Publishes the snapshot: computes the checksum, syncs the file, renames it and syncs the folder. If size or checksum
   * differ from `expected`, it rejects with StorageCorrupt and deletes the partial.
   */
  commit(expected?: { readonly size: number; readonly checksum: number }): Promise<StoredSnapshot>;
  /**
   * Ends writing. With `keep`, the partial stays, durably, and can be resumed; otherwise it is deleted. Does nothing
   * after `commit` or a previous `abort`.
   */
  abort(options?: { readonly keep: boolean }): Promise<void>;
}

/** Options for `SnapshotStore.read`. */
export interface SnapshotReadOptions {
  /** Position of the first byte (default 0). */
  readonly offset?: number;
  /** The reader is done with each piece when it asks for the next, so the store may use one array for all. */
  readonly reuse?: boolean;
}

/** The snapshots of all groups of a node. At most one writer per group at a time. */
export interface SnapshotStore extends AsyncDisposable {
  /**
   * The newest complete snapshot of every group, sorted by group. That includes one which was damaged later. Only its
   * group, index and term may then be right, and `read` throws.
   */
  list(): Promise<readonly StoredSnapshot[]>;
  /**
   * Looks again at a listed snapshot if it was taken for damaged, since a read may fail only once. Resolves to what is
   * listed for it now. The snapshots of its group must not change meanwhile.
   */
  reload?(snapshot: StoredSnapshot): Promise<StoredSnapshot>;
  /**
   * Starts a snapshot. With `resume`, continues the kept partial with the same group, index and term, if there is one.
   * Any other partial of the group is deleted.
   *
   * @throws InvalidArgument while another writer of the group is open
   */
  create(group: number, mark: SnapshotMark, options?: { readonly resume?: boolean }): Promise<SnapshotWriter>;
  /**
   * Streams the content from `offset`. Verifies the checksum of the whole content before the end, and throws
   * StorageCorrupt on a mismatch.
   */
  read(snapshot: StoredSnapshot, options?: SnapshotReadOptions): AsyncIterable<Uint8Array>;
  /** Deletes all snapshots of the group that are older than `index`, or all of them. */
  prune(group: number, options: { readonly below: number } | { readonly all: true }): Promise<void>;
  /**
   * Deletes partials without a writer that are older than `maxAgeMs`. For partials of an earlier process, the age
   * counts from the opening of the store. Resolves to the number of deleted partials.
   */
  sweepPartials(maxAgeMs: number): Promise<number>;
  close(): Promise<void>;
}
