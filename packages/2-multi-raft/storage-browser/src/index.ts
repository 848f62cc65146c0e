/**
 * Log, snapshots and catalog in IndexedDB or the origin's private file system.
 *
 * @module
 */
export {
  type IndexedDbOptions,
  openBrowserStorage,
  type OpenBrowserStorageOptions,
  type OpfsOptions,
} from './open-browser-storage.js';
