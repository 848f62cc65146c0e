/**
 * Log, snapshots and catalog in files, for Node and Deno.
 *
 * @module
 */
export { nodeFiles, type NodeFilesOptions } from './node-files.js';
export { openNodeStorage, type OpenNodeStorageOptions } from './open-node-storage.js';
