// For the other packages of Flotilla only. These names may change in any release.
export { SECTOR_BYTES } from './files.js';
export type { Run } from './log/packed-entries.js';
export { failed, full } from './storage-errors.js';
export { type DiskFile, readOrZeros, type TenantDisk } from './tenant-disk.js';
