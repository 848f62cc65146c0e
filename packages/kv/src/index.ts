export type { QuotaName } from './quota/quota-bounds.js';
export type { QuotaState, QuotaUse, StorageQuota } from './quota/storage-quota.js';
export { KvGroups } from './state-machine/kv-groups.js';
export { KvStateMachine, type KvStateListener, type StoreGuard } from './state-machine/kv-state-machine.js';
export { KvStore } from './store/kv-store.js';
export type { ForkedContents, KvStoreMemory, KvStoreStats, Pin, StoreContents } from './store/store-contents.js';

export {
  /** @deprecated Internal to Flotilla. */ encodeSnapshot,
  /** @deprecated Internal to Flotilla. */ executeCommand,
  /** @deprecated Internal to Flotilla. */ SKIPPED_REVISIONS,
  /** @deprecated Internal to Flotilla. */ SNAPSHOT_VERSION,
  /** @deprecated Internal to Flotilla. */ SnapshotDecoder,
  /** @deprecated Internal to Flotilla. */ type WatchChunk,
  /** @deprecated Internal to Flotilla. */ Watcher,
  /** @deprecated Internal to Flotilla. */ WatchHub,
  /** @deprecated Internal to Flotilla. */ type WatchHubLimits,
  /** @deprecated Internal to Flotilla. */ type WatchSink,
  /** @deprecated Internal to Flotilla. */ type WatchSpec,
} from './internal.js';
