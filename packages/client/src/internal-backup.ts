// For the other packages of Flotilla only. These names may change in any release.
export { type BackupOptions, type BackupStream, backupStream } from './backup/backup-stream.js';
export {
  type GroupWithTenants,
  writeBackup,
  type WriteBackupOptions,
  type WrittenBackup,
} from './backup/write-backup.js';
