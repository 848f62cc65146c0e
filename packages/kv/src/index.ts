export type { QuotaName } from './quota/quota-bounds.js';
export type { QuotaState, QuotaUse, StorageQuota } from './quota/storage-quota.js';
export { KvGroups } from './state-machine/kv-groups.js';
export { KvStateMachine, type KvStateListener, type StoreGuard } from './state-machine/kv-state-machine.js';
export { executeCommand } from './store/command-execution.js';
export { KvStore } from './store/kv-store.js';
export { revisionAfterLoss, revisionFloor, SKIPPED_REVISIONS } from './store/revisions.js';
export type { ForkedContents, KvStoreMemory, KvStoreStats, Pin, StoreContents } from './store/store-contents.js';
export { encodeSnapshot, SNAPSHOT_VERSION, SnapshotDecoder } from './store/snapshot-codec.js';
export {
  type WatchChunk,
  Watcher,
  WatchHub,
  type WatchHubLimits,
  type WatchSink,
  type WatchSpec,
} from './watch/watch-hub.js';
