export type { QuotaName } from './quota/quota-bounds.js';
export type { QuotaState, QuotaUse, StorageQuota } from './quota/storage-quota.js';
export type { KvGroups } from './state-machine/kv-groups.js';
export { KvStateMachine, type KvStateListener, type StoreGuard } from './state-machine/kv-state-machine.js';
export { KvStore } from './store/kv-store.js';
export type { ForkedContents, KvStoreMemory, KvStoreStats, Pin, StoreContents } from './store/store-contents.js';
