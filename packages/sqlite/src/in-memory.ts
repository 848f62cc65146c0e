import { record, shutdown } from '@flotilla/errors/internal';
import { runFunction } from './commands/run-function.js';
import { type Trial, tryCommands } from './commands/try-commands.js';
import { IN_MEMORY, openDatabase } from './connection/open-database.js';
import { allCalls, callsOf, migratorOf } from './definition.js';
import { addOwnTables } from './files/first-database.js';
import { decodeEntry, encodeEntry } from './replica/entry.js';
import { describe } from './replica/repeat-change.js';
import { type DifferenceRules, Replica } from './replica/replica.js';
import type { Database, SqlFunctions, SqliteDefinition, SqliteInMemory } from './sqlite-api.js';

const NEVER_DIFFERS: DifferenceRules = {
  isChosen: () => false,
  found(_replica, _entry, mismatches) {
    throw new Error(`${mismatches.map(describe).join(', ')} when it is repeated after its trial`);
  },
};

/**
 * Runs the migrations, commands and queries of a database in memory, for tests. It needs no folder and no port. As on a
 * member, a command is tried, undone and repeated from its record, and what cannot be replicated is refused.
 *
 * @example
 * import { sqliteInMemory } from 'flotilla/sqlite';
 * const notes = await sqliteInMemory({
 *   migrations: ['CREATE TABLE notes (text TEXT)'],
 *   commands: { add: (db, text: string) => db.prepare('INSERT INTO notes VALUES (?)').run(text) },
 * });
 * await notes.commands.add('hello');
 * await notes.stop();
 */
export async function sqliteInMemory<Commands extends SqlFunctions, Queries extends SqlFunctions>(
  definition: Pick<SqliteDefinition<Commands, Queries>, 'migrations' | 'commands' | 'queries'>,
): Promise<SqliteInMemory<Commands, Queries>> {
  record('definition', definition);
  const { commands, queries = {} as Queries } = definition;
  const migrator = await migratorOf(definition);
  const database = openDatabase(IN_MEMORY);
  addOwnTables(database.connection.native, '');
  const replica = new Replica(database);
  let isOpen = true;
  const stop = async (): Promise<void> => {
    if (isOpen) database.close();
    isOpen = false;
  };
  const whenOpen = async (call: () => unknown): Promise<unknown> => {
    // A call from within a command runs after it.
    await Promise.resolve();
    if (!isOpen) throw shutdown('the database is closed', { outcome: 'definite' });
    return call();
  };
  try {
    applied(replica, { change: { kind: 'upgrade' }, result: undefined });
    while (!migrator.isDone(replica)) {
      const error = applied(replica, migrator.tryNext(replica));
      if (error !== undefined) throw error;
    }
  } catch (error) {
    await stop();
    throw error;
  }
  const calls = {
    commands: callsOf(commands, (run) => whenOpen(() => runCommand(replica, run))),
    queries: callsOf(queries, (run) => whenOpen(() => runFunction(database, run))),
  };
  return { ...calls, of: () => allCalls(calls), stop, [Symbol.asyncDispose]: stop };
}

function runCommand(replica: Replica, run: (db: Database) => unknown): unknown {
  const [settled] = applied(replica, tryCommands(replica.database, [{ run }])).values();
  if (settled?.status === 'rejected') throw settled.reason;
  return settled?.value;
}

function applied<Result>(replica: Replica, { change, result }: Trial<Result>): Result {
  const entry = encodeEntry({ origin: '', base: replica.version, deviation: 0, member: 1, patienceMs: 0, change });
  replica.apply(decodeEntry(entry), NEVER_DIFFERS);
  replica.commit();
  return result;
}
