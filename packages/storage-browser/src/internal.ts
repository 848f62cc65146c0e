// For the other packages of Flotilla only. These names may change in any release.
export { browserStorageError } from './database/strict-database.js';
export { lockName } from './database/web-lock.js';
export { openLockedStorage } from './open-browser-storage.js';
