// For the other packages of Flotilla only. These names may change in any release.
export { addExactMath } from './connection/exact-math.js';
export type { NativeDatabase, NativeStatement } from './connection/native-types.js';
export {
  configure,
  damaged,
  hasExternalContent,
  openNative,
  resultCodeOf,
  UNREADABLE_INDEX,
} from './connection/node-sqlite.js';
export { type Compiled, hasVirtualTables, PlainConnection } from './connection/plain-connection.js';
export { temporaryObjects } from './connection/temporary-objects.js';
export type {
  Database,
  RawRows,
  SqlCalls,
  SqlColumn,
  SqlCursor,
  SqlFunctions,
  SqlInput,
  SqliteDefinition,
  SqlParameters,
  SqlValue,
  Statement,
  StatementOptions,
} from './database-api.js';
export { checkFunctions } from './database-code.js';
export { historyInFile } from './schema-changes/history-in-file.js';
export { actionOf, stepsOf, switchesKeysOff } from './schema-changes/migration-steps.js';
export {
  argumentsOf,
  type Bindings,
  DEFAULT_NAME_RULES,
  type NameRules,
  UNREAD_ROWS,
  type Write,
} from './sql/parameters.js';
export { isOn, pragmaOf, splitAtTable } from './sql/statement-kind.js';
export { lowerCase, nameOf, quoted } from './sql/tokens.js';
export { loadThreadSource, SqliteScheduler } from './sqlite-scheduler.js';
export { checkTenantNames, tenantDefinitionOf } from './tenant-definition.js';
export { TenantsInMemory } from './tenants-in-memory.js';
