import { parsePath } from '@flotilla/node/internal';
import { baselineTooHigh, checkDistinctNames, migrationsOf } from '@flotilla/sqlite-engine/internal';
import { Migrator } from './migrations/migrator.js';
import type { Database, SqlCalls, SqlFunctions, SqliteCalls, SqliteDefinition } from '../sqlite-api.js';

/** Checks the code of the database, and reads its migrations. @throws {FlotillaError} InvalidArgument, InvalidConfig */
export async function migratorOf(definition: SqliteDefinition): Promise<Migrator> {
  const [migrations, { baseline = 0 }] = [await migrationsOf(definition, parsePath), definition];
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
