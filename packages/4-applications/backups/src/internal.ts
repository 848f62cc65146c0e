// For the other packages of Flotilla only. These names may change in any release.
export type { BackupPlace, BackupTools, Cipher } from './store/backup-place.js';
export type { ByteRange, Listing, ObjectStore, StoredObject } from './store/object-store.js';
export { type ListedPoint, listPoints } from './reader/list-points.js';
export type { PointOptions, TimeSpan } from './reader/choose-point.js';
export { openPoint, type RestorePoint } from './reader/open-point.js';
export { AutomaticBackups } from './schedule/automatic-backups.js';
export type { BackupOrigin } from './schedule/backup-notes.js';
export { GROUP_OF_KEYS, type OwnFolder, readRecord } from './schedule/backup-record.js';
export { type DroppedBackups, droppedBackups, turnBackupsOff } from './schedule/dropped-backups.js';
export { olderCopies } from './schedule/older-copies.js';
export { originPair } from './schedule/predecessors.js';
export type { BackupSettings, BackupsReport } from './schedule/backup-settings.js';
export { retentionOf } from './schedule/retention.js';
export { OUTPUT_LIMITS } from './writer/run-output.js';
export { backupNow, WITHOUT_BACKUPS } from './schedule/backup-now.js';
export { archivedObject } from './format/backup-errors.js';
