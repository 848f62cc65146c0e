import { check, FUNCTION, invalidConfig, record } from '@flotilla/errors/internal';
import type { SqliteDefinition } from './database-api.js';
import { type Migration, type PathParser, readMigrations } from './schema-changes/migration-files.js';

/** Checks the code of a database, and reads its migrations. @throws {FlotillaError} InvalidArgument, InvalidConfig */
export async function migrationsOf(
  definition: SqliteDefinition,
  parsePath?: PathParser,
): Promise<readonly Migration[]> {
  if (process.getBuiltinModule('node:sqlite') === undefined)
    throw invalidConfig('runtime', 'flotilla/sqlite needs node:sqlite, which this runtime lacks or has disabled');
  checkFunctions(definition);
  return await readMigrations(definition.migrations, parsePath);
}

/** @throws {FlotillaError} InvalidArgument */
export function checkFunctions({ commands, queries = {} }: Omit<SqliteDefinition, 'migrations'>): void {
  for (const [option, functions] of Object.entries({ commands, queries })) {
    for (const [name, run] of Object.entries(record(option, functions))) check(`${option}.${name}`, run, FUNCTION);
  }
}

/** @throws {FlotillaError} InvalidConfig */
export function checkDistinctNames(commands: object, queries: object): void {
  const both = Object.keys(commands).find((name) => Object.hasOwn(queries, name));
  if (both !== undefined)
    throw invalidConfig(`queries.${both}`, 'a command has this name too, so of() cannot offer both');
}
