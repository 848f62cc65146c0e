import type { ConfState, Entry, HardState } from '@flotilla/raft-core';
import type { Durability } from './files.js';
import type { PackedEntries } from './log/packed-entries.js';

/** The start of a group's log: the snapshot contains everything up to and including `index`. */
export interface SnapshotMark {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
}

/** The changes of one batch to one group. The fields are applied in the order in which they are declared. */
export interface GroupWrite {
  readonly group: number;
  /** Deletes everything stored for the group before the other fields are applied. On its own, it removes the group. */
  readonly removed?: boolean;
  /**
   * A snapshot was taken or installed and becomes the start of the log. Without `resetLog`, existing entries must reach
   * it. Never below the previous mark.
   */
  readonly snapshotMark?: SnapshotMark | undefined;
  /** Deletes all entries, because an installed snapshot replaced them. The next entry follows the mark. */
  readonly resetLog?: boolean;
  readonly hardState?: HardState | undefined;
  /**
   * Contiguous entries. If the first index is not beyond the last one, they replace the suffix from there. A gap is
   * refused, and so is replacing compacted entries.
   */
  readonly entries?: readonly Entry[];
  /** Entries up to and including this index are no longer needed. Never above the index of the snapshot mark. */
  readonly compactTo?: number;
}

/** One atomic batch, with at most one write per group. */
export type LogBatch = readonly GroupWrite[];

/** A group after recovery. */
export interface RecoveredGroup {
  readonly group: number;
  /** All zero if none was written. */
  readonly hardState: HardState;
  readonly snapshotMark: SnapshotMark | undefined;
  /** Contiguous. The first index is at most one above that of the snapshot mark. */
  readonly entries: readonly Entry[];
  /** The same entries, if the engine has them in this form. `entries` is then created when it is first read. */
  readonly packed?: PackedEntries;
}

/**
 * The log of all groups of one worker.
 *
 * - `append` applies a batch atomically. The batch is durable (see `durability`) when the promise resolves. Several
 *   appends may be in flight; they take effect in order, and when one resolves, all earlier ones are durable too.
 * - Do not change a batch, its entries or their bytes after the call.
 * - An invalid batch (a gap, a duplicate group) rejects with InvalidArgument. It has no effect, and the engine keeps
 *   working.
 * - If the disk is full, the append and those queued behind it reject with StorageFull. They have no effect, and the
 *   engine keeps working. Some space is reserved for batches without entries, so that snapshot marks and compaction can
 *   still free space.
 * - After any other failed write or sync, the engine can no longer be used: appends in flight and all later calls
 *   reject with StorageFailed. Open a new engine over the same files.
 * - `recover` must be called once, before the first append. It rejects with StorageCorrupt{path, offset, reason}
 *   instead of dropping anything that may have been acknowledged.
 */
export interface LogEngine extends AsyncDisposable {
  readonly durability: Durability;
  /**
   * All groups with any stored data, sorted by id.
   *
   * @throws StorageCorrupt, IncompatibleVersion, StorageFailed, StorageFull
   */
  recover(): Promise<readonly RecoveredGroup[]>;
  append(batch: LogBatch): Promise<void>;
  /**
   * Rereads all that `recover` would, while appends go on, and replaces what is damaged. Make one call at a time. It
   * rejects if damage is left, and the engine keeps working. Optional.
   */
  scrub?(scrubber: LogScrubber): Promise<void>;
  /**
   * Call it after `recover`. If the engine meets damage by itself, it then does not fail, and the listener must see to
   * a `scrub`. Optional.
   */
  watchDamage?(listener: () => void): void;
  /**
   * Removes from the disk the bytes of all entries that were compacted or replaced before the call, while appends go
   * on. Make one call at a time. It rejects if some are left, and the engine keeps working. Optional.
   */
  erase?(): Promise<void>;
  /**
   * Reads committed entries back, from `first` up to and including `last`, while appends go on. Optional.
   *
   * @throws StorageCorrupt or StorageFailed if one is missing or cannot be read. The engine keeps working
   */
  readEntries?(group: number, first: number, last: number): Promise<readonly Entry[]>;
  /** Statistics for monitoring. */
  stats(): LogEngineStats;
  /** Waits for appends in flight, then releases the lock. */
  close(): Promise<void>;
}

/** The caller of `LogEngine.scrub`. A rejection of one of its methods ends the scrub. */
export interface LogScrubber {
  /** This many bytes were read. The scrub goes on when it resolves. */
  pace(bytes: number): Promise<void>;
  damaged(error: Error): void;
  /** Appends the group's mark, hard state and entries anew, with `resetLog`. Resolves when that is durable. */
  rewrite(group: number): Promise<void>;
}

/** Statistics of a log engine since it was opened. */
export interface LogEngineStats {
  /** Batches that are durable. */
  readonly appends: number;
  /** Size of the written batches in bytes, including framing. */
  readonly bytesWritten: number;
  /** Durable writes. Fewer than appends if appends were merged. */
  readonly syncs: number;
  /** Number of files, including spare ones. */
  readonly segments: number;
  readonly diskBytes: number;
}
