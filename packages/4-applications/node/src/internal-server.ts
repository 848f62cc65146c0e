// For `flotilla serve` and `replicate` only. These names may change in any release.
export { backupSettingsOf } from './backups/backups-option.js';
export { type BackupAccess, backupAccessFromEnvironment, backupPlaceOf } from './backups/backup-place.js';
export { replicateBytes } from './embedded/replicate-bytes.js';
export {
  type MachinesOptions,
  type MemberOptions,
  replicateMachines,
  type TypedOptions,
} from './embedded/replicate-machines.js';
export { embeddedServerOf, startEmbedded } from './embedded/start-embedded.js';
export { closingOnFailure } from './embedded/start-in-program.js';
export type { ServerStatus } from './http/host-status.js';
export { inOwnContext } from './lifecycle/own-context.js';
export { archiveDataFolder, isRemoved, wasRemovedBeforeStart } from './lifecycle/removed-member.js';
export { ServerLifecycle } from './lifecycle/server-lifecycle.js';
export { GIVEN_HEAP_VARIABLE } from './server/data-memory.js';
export { heapTooSmall } from './server/heap-too-small.js';
export { type ServerConfig, validateConfig } from './server/server-config.js';
export { milliseconds, mountOf, SERVER_DEFAULTS, tlsFiles } from './server/shared-settings.js';
export { startNode } from './server/start-node.js';
export { readServerIdentity } from './server/tls.js';
export { collectGarbage } from './memory/garbage-collection.js';
export { PATIENCE_MS } from './backups/bucket-request.js';
export { type ExtractedFile, TenantBackup } from './tenants/tenant-backup.js';
export {
  type CopiedIn,
  copyFileToTenant,
  copyTenantToFile,
  type HistoryReader,
  migrationsLackedBy,
  restoreExtracted,
} from './tenants/tenant-copies.js';
export { localZone, zonedText } from './backups/time-zones.js';
export { parseTime } from './backups/typed-time.js';
export { BackupInput } from './restore/backup-input.js';
export { choosePoint, type ChosenPoint, fileAt, lastCompleteText } from './restore/chosen-point.js';
export { localQuota, restoreBackup, type RestoreBackupOptions, type Restored } from './restore/restore-backup.js';
export { type WaitingCounts, WaitingWork } from './restore/waiting-work.js';
export { hasMachines, type MachineSource, restoreMachines, type RestoredMachines } from './restore/restore-machines.js';
export { hasAutomaticBackups, takeUndoPoint } from './restore/undo-points.js';
