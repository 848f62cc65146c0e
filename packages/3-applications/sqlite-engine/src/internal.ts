// For the other packages of Flotilla only. These names may change in any release.
export type { CommandWrites } from './commands/call-statements.js';
export { runFunction } from './commands/database-handle.js';
export { type Bytecode, bytecodeOf } from './connection/bytecode.js';
export { addExactMath } from './connection/exact-math.js';
export type { NativeDatabase, NativeStatement } from './connection/native-types.js';
export {
  configure,
  damaged,
  hasExternalContent,
  IN_MEMORY,
  INDEX_OUT_OF_STEP,
  isDamage,
  isIndexError,
  openNative,
  resultCodeOf,
  UNREADABLE_INDEX,
} from './connection/node-sqlite.js';
export { type Compiled, hasVirtualTables, PlainConnection, statementCache } from './connection/plain-connection.js';
export { temporaryObjects } from './connection/temporary-objects.js';
export type {
  Database,
  // oxlint-disable-next-line typescript/no-deprecated -- programs of earlier releases import it
  DrizzleCursor,
  RawRows,
  SqlCalls,
  SqlColumn,
  SqlCursor,
  SqlFunctions,
  SqlInput,
  SqlParameters,
  SqlValue,
  Statement,
  StatementOptions,
} from './database-api.js';
export { checkDistinctNames, checkFunctions, migrationsOf } from './database-code.js';
export { brokenReferences, checkDrop, checkNoWorse } from './schema-changes/foreign-keys.js';
export { checkHistory } from './schema-changes/history-guard.js';
export { type Migration, migrationOf, readMigrations } from './schema-changes/migration-files.js';
export { baselineTooHigh, runElsewhere } from './schema-changes/foreign-histories.js';
export { historyInFile } from './schema-changes/history-in-file.js';
export { upPartOf } from './schema-changes/up-part.js';
export { actionOf, type Step, stepsOf, switchesKeysOff } from './schema-changes/migration-steps.js';
export {
  argumentsOf,
  type Bindings,
  DEFAULT_NAME_RULES,
  type NameRules,
  type RowFormat,
  UNREAD_ROWS,
  type Write,
} from './sql/parameters.js';
export { checkNoNul, checkText, CREATE_HISTORY, NOTE_MIGRATION, refused, ROLLBACK_REASON } from './sql/refusals.js';
export { isOn, kindOf, pragmaOf, SCHEMA_PRAGMAS, splitAtTable, tableOf } from './sql/statement-kind.js';
export { lowerCase, nameOf, quoted, statementsOf, tokensOf } from './sql/tokens.js';
export { loadThreadSource, SqliteScheduler } from './sqlite-scheduler.js';
export { checkTenantNames, tenantDefinitionOf } from './tenant-definition.js';
export { TenantsInMemory } from './tenants-in-memory.js';
