// For the other packages of Flotilla only. These names may change in any release.
export { deleteDatabase, eraseStorage, watchMarker } from './database/deletion.js';
export { browserStorageError, type DatabaseUse } from './database/strict-database.js';
export { lockName } from './database/web-lock.js';
export { openLockedStorage } from './open-browser-storage.js';
