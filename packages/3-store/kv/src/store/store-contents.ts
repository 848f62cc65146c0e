import type { SplitHistory } from '@flotilla/routing';
import type { KeyTime } from '../expiry/key-time.js';
import type { LeavingLease, PinnedLease } from '../lease/lease-table.js';
import type { GroupTime } from '../lease/lease.js';
import type { HistorySlice } from './history.js';
import type { KeyIndex } from './key-index.js';
import type { Version } from './version.js';

/** Protects the versions visible at `revision` and later from compaction. */
export interface Pin {
  readonly revision: number;
}

/** The state of a store at one revision, unaffected by later writes. */
export interface StoreContents {
  readonly pin: Pin;
  readonly revision: number;
  readonly compactRevision: number;
  /** Holds keys and versions of later writes too; those of `revision` are all in it as long as the pin is held. */
  readonly index: KeyIndex;
  readonly history: HistorySlice;
  readonly leases: readonly PinnedLease[];
  readonly time: GroupTime;
  readonly keyTime?: KeyTime | undefined;
  readonly splits: SplitHistory;
  /** Whether a version in `index` or `history` belongs to these contents. */
  readonly includes: (version: Version) => boolean;
}

/** The contents of the vShards that left in a split. */
export interface ForkedContents extends StoreContents {
  readonly leases: readonly LeavingLease[];
}

/** Size of a store. */
export interface KvStoreStats {
  readonly revision: number;
  readonly compactRevision: number;
  /** Keys that exist at `revision`. */
  readonly keys: number;
  /** Versions that can still be watched. */
  readonly historyVersions: number;
  /** Bytes that those versions keep in memory; an estimate. */
  readonly historyBytes: number;
  /** Bytes that all keys and versions keep in memory; an estimate. */
  readonly bytes: number;
}

/** The memory of a store, on and off the heap. */
export interface KvStoreMemory {
  /** On the JavaScript heap: leases with their keys, and the top of the index; an estimate. */
  readonly heapBytes: number;
  /** Off the heap: keys, values, and the rest of the index. */
  readonly valueBytes: number;
}
