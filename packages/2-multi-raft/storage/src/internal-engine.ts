// For the other packages of Flotilla only. These names may change in any release.
export { GroupState } from './log/group-state.js';
export { LogShape } from './log/log-shape.js';
export { decodeGroupWrite, encodeGroupWrite, groupWriteBytesMax } from './segmented-log/group-record.js';
export { asStorageError, corrupt, failed, full, incompatible, invalid } from './storage-errors.js';
export { openStorageFolder } from './storage-folder.js';
