// For the other packages of Flotilla only. These names may change in any release.
export { type BackupOptions, type BackupStream, backupStream } from './backup/backup-stream.js';
export { momentLost } from './backup/moment-source.js';
export {
  type GroupWithTenants,
  isUpkeepKey,
  writeBackup,
  type WriteBackupOptions,
  type WrittenBackup,
} from './backup/write-backup.js';
