export { LocalCluster } from './local-cluster.js';
export type { LocalClusterOptions } from './local-cluster-options.js';
export type { LocalDisk } from './local-disk.js';
export type { IdleOptions } from './machine-time.js';
