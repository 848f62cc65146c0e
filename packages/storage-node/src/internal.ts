// For the other packages of Flotilla only. These names may change in any release.
export { makeFolders } from './make-folders.js';
export { storageError } from './node-error.js';
export { openFile } from './open-file.js';
export { mayCallStatfs } from './statfs-permission.js';
