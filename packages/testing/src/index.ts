export { LocalCluster, type LocalClusterOptions } from './local-cluster.js';
export type { LocalDisk } from './local-disk.js';

export { /** @deprecated Internal to Flotilla. */ MemoryDisk } from './internal.js';
