// For the other packages of Flotilla only. These names may change in any release.
export type { BackupHead, Exactness } from './backup/backup-format.js';
export { type BackupPart, type BackupParts, backupParts, readBackup } from './backup/backup-reader.js';
export {
  type BackupContent,
  type BackupGroup,
  type BackupSummary,
  inspectBackup,
  sum,
  summaryOf,
} from './backup/backup-summary.js';
export { type BackupMark, BackupWriter, emptyAccess } from './backup/backup-writer.js';
export { restoredGroups, restoredLevel } from './backup/restored-groups.js';
export { type PairCount, restoredMemory, RestoredState } from './backup/restored-state.js';
export { quotaBounds } from './quota/quota-bounds.js';
