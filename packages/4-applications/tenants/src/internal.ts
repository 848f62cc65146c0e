// For the other packages of Flotilla only. These names may change in any release.

// Running tenants on a member.
export { type ChangedFile, ChangeEncoder, type Chunk, type FileShape, NO_FILE } from './format/change-encoder.js';
export { CHECKSUM_BYTES, PAGE_BYTES, PageChecksums, SMALL_PAGES_MAX, termOfSum } from './format/page-sums.js';
export { damagedTenant, lockedTenant, noSpace, tenantName } from './format/tenant-errors.js';
export { writePages } from './files/write-pages.js';
export { fileNameOf } from './files/tenant-paths.js';
export { noteChecksums } from './files/received-file.js';
export { HAS_FULL_TEXT, PURGE_FULL_TEXT } from './erasure/full-text-calls.js';
export { endedCall } from './leader/command-watch.js';
export { RESERVE_BYTES } from './leader/free-space.js';
export { RECURSION_MS, SCHEMAS_DIFFER } from './leader/runner.js';
export type {
  CallNote,
  CallsOfRequest,
  LoadSpec,
  MigrationChoice,
  Run,
  RunSpec,
  RunWatch,
  SizeLimit,
  TenantCode,
  TenantRunner,
  VacuumSpec,
} from './leader/runner.js';
export { type DatabaseSource, type RunnerFactory, sourceOfDatabase, TENANT_BYTES_DEFAULT } from './database-source.js';
export type { DatabaseOptions } from './served-database.js';
export { type KeptTenants, keepTenants, TENANT_HISTORY } from './tenant-groups.js';
export { checkAgainst, checkRenames } from './deploys/deploy-rules.js';

// Calling them.
export { type OwnDatabase, ownTenants } from './own-tenants.js';
export { UPLOAD_BYTES_PER_LIMIT } from './leader/uploads.js';
export {
  checkTenantKey,
  databaseOf,
  decodeRecord,
  encodeRecord,
  headOfTenant,
  keyAfterTenant,
  NO_KEY,
  publicKeyOf,
  recordIn,
  recordsPrefixOf,
  storedKeyOfTenant,
  tenantOfStoredKey,
  type TenantRecord,
  vshardOfTenant,
} from './format/tenant-record.js';
export { copyOfTenant, replaceTenant, type SourceFile } from './admin/admin-requests.js';
export { historyOfTenant, READ_HISTORY, type RunMigration } from './admin/tenant-history.js';
export { READ_ROWS, rowsOfTenant, type RowsQuestion, type TenantRows } from './admin/tenant-rows.js';
export { restoreFromBackup } from './admin/restore-from-backup.js';
export {
  excerptOf,
  type GivenMigrations,
  givenMigrations,
  migrationLines,
  pendingMigrations,
} from './admin/pending-migrations.js';
export { setsTimers, timerWarning } from './admin/missing-timers.js';
export { vacuumTenant } from './admin/vacuum-tenant.js';
export { factsOfTenant, type TenantFacts, tenantPage } from './admin/tenant-facts.js';

// Backups and recovery.
export { askForPages, COPY_ATTEMPTS_MAX, type GroupOfMoment, type OwnPages } from './backup/moment-pages.js';
export { type Read, readAhead } from './backup/read-ahead.js';
export { HASH_BYTES } from './format/kept-pages.js';
export { STEP_PAGES } from './healing/file-reading.js';
export { restoredTenants } from './backup/restored-tenants.js';
export { type BackupContents, contentsOf, keptParts } from './backup/backup-contents.js';
export {
  type ExtractedTenant,
  extractTenant,
  extractTenants,
  noGoodCopy,
  notInBackup,
  type PageTarget,
} from './backup/tenant-in-backup.js';
export { writeTenants } from './backup/write-tenants.js';
export { keepTenantsForRecovery } from './tenant-groups.js';
export { readPages } from './files/read-pages.js';
export { compareTenantHistory } from './migrations/renamed-migrations.js';
