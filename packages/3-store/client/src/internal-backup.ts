// For the other packages of Flotilla only. These names may change in any release.
export { type BackupOptions, type BackupStream, backupStream } from './backup/backup-stream.js';
export type { BackupContext } from './backup/backup-source.js';
export { Coordinators } from './backup/coordinators.js';
export { momentLost, MomentSource } from './backup/moment-source.js';
export { newestAccess } from './backup/newest-access.js';
export {
  type GroupWithTenants,
  headOf,
  isUpkeepKey,
  statusesOf,
  writeBackup,
  type WriteBackupOptions,
  type WrittenBackup,
} from './backup/write-backup.js';
