// For the other packages of Flotilla only. These names may change in any release.
export { addressOf, InProcessCluster, InProcessNode, type ProcessExit } from './in-process-cluster.js';
export { MemoryDisk } from './local-disk.js';
export type { ByteMachineFactory } from './local-node.js';
