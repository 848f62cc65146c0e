// For the other packages of Flotilla only. These names may change in any release.
export { type BackupHead, type BackupMark, BackupWriter } from '@flotilla/protocol/internal';
export { type BackupPart, type BackupParts, backupParts, readBackup } from './backup/backup-reader.js';
export { type BackupContent, inspectBackup } from './backup/inspect-backup.js';
export { RestoreFilter } from './backup/restore-filter.js';
export { type GroupParts, restoredGroups } from './backup/restored-groups.js';
export { type PairCount, restoredMemory, RestoredState } from './backup/restored-state.js';
export { quotaBounds } from './quota/quota-bounds.js';
export type { HostBackups } from './backup/host-backups.js';
export { upkeepValue } from './store/own-revisions.js';
