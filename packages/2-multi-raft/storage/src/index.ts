export { assembleStorage, type NodeStorage, type StorageParts } from './assemble-storage.js';
export type { Catalog, CatalogRecord } from './catalog.js';
export { FileCatalog, type FileCatalogOptions } from './catalog/file-catalog.js';
export type { CopyMark } from './copy-mark.js';
export type { Durability, FileHandle, Files, FolderLock, OpenOptions } from './files.js';
export type {
  GroupWrite,
  LogBatch,
  LogEngine,
  LogEngineStats,
  LogScrubber,
  RecoveredGroup,
  SnapshotMark,
} from './log-engine.js';
export { checkedLogEngine } from './log/checked-log-engine.js';
export { type LogStore, storeLogEngine } from './log/store-log-engine.js';
export { teeLogEngine } from './log/tee-log-engine.js';
export { openStorage, type OpenStorageOptions } from './open-storage.js';
export { FileLogEngine } from './segmented-log/file-log-engine.js';
export type { FileLogEngineOptions } from './segmented-log/file-log-options.js';
export type { SnapshotReadOptions, SnapshotStore, SnapshotWriter, StoredSnapshot } from './snapshot-store.js';
export { FileSnapshotStore, type FileSnapshotStoreOptions } from './snapshots/file-snapshot-store.js';

export type { DiskUsage, MachineFolders } from './machine-folders.js';
