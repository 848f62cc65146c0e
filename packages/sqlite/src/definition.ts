import * as sqlite from 'node:sqlite';
import { check, checkOptions, FUNCTION, invalidConfig, PATH, record, WHOLE } from '@flotilla/errors/internal';
import { type Migration, readMigrations } from './migrations/migration-files.js';
import { baselineTooHigh, Migrator } from './migrations/migrator.js';
import type { Database, SqlCalls, SqlFunctions, SqliteCalls, SqliteDefinition } from './sqlite-api.js';

/** Checks the code of a database, and reads its migrations. @throws {FlotillaError} InvalidArgument, InvalidConfig */
export async function migrationsOf(definition: SqliteDefinition): Promise<readonly Migration[]> {
  if (!('backup' in sqlite)) throw invalidConfig('runtime', 'flotilla/sqlite needs Node 22.16 or newer, or Deno');
  const { commands, queries = {} } = definition;
  checkOptions(definition, { startFrom: PATH, baseline: WHOLE });
  for (const [option, functions] of Object.entries({ commands, queries })) {
    for (const [name, run] of Object.entries(record(option, functions))) check(`${option}.${name}`, run, FUNCTION);
  }
  return await readMigrations(definition.migrations);
}

/** The same for the single database. */
export async function migratorOf(definition: SqliteDefinition): Promise<Migrator> {
  const [migrations, { baseline = 0 }] = [await migrationsOf(definition), definition];
  // With release 0.7, it also counted the files that undo a migration.
  const count = migrations.filter(({ role }) => role !== 'ignored').length;
  if (baseline > count) throw baselineTooHigh(baseline, count);
  return new Migrator(migrations, baseline);
}

/** The functions of a definition as a program calls them. */
export function callsOf<Functions extends SqlFunctions>(
  functions: Functions,
  call: (run: (db: Database) => unknown) => Promise<unknown>,
): SqlCalls<Functions> {
  const entries = Object.entries(functions).map(([name, run]) => [
    name,
    (...args: never[]) => call((db) => run.call(functions, db, ...args)),
  ]);
  return Object.fromEntries(entries) as SqlCalls<Functions>;
}

/** Commands and queries in one object, as an instance of a machine has them. */
export function allCalls<Commands extends SqlFunctions, Queries extends SqlFunctions>(
  calls: SqliteCalls<Commands, Queries>,
): SqlCalls<Commands> & SqlCalls<Queries> {
  checkDistinctNames(calls.commands, calls.queries);
  return { ...calls.commands, ...calls.queries };
}

/** @throws {FlotillaError} InvalidConfig */
export function checkDistinctNames(commands: object, queries: object): void {
  const both = Object.keys(commands).find((name) => Object.hasOwn(queries, name));
  if (both !== undefined)
    throw invalidConfig(`queries.${both}`, 'a command has this name too, so of() cannot offer both');
}
