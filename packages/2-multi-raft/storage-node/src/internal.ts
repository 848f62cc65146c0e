// For the other packages of Flotilla only. These names may change in any release.
export { makeFolders } from './make-folders.js';
export { codeOf, storageError } from './node-error.js';
export { syncFolder } from './sync-folder.js';
export { openFile } from './open-file.js';
export { diskSpaceNow, diskSpaceOf } from './disk-space.js';
export { nodeDisk, onDisk, openToRead, openToWrite, removeFile } from './node-tenant-disk.js';
export { readPemFile, readTextFile } from './read-text.js';
export { CONVERSION_ADVICE, hasSingleDatabase, SINGLE_DATABASE } from './migrations/single-database.js';
export { holdStoppedFolder } from './stopped-folder.js';
export { SyncThreads } from './sync-threads.js';
