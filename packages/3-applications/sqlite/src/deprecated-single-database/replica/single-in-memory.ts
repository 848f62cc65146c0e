import { IN_MEMORY, type Migration, runFunction } from '@flotilla/sqlite-engine/internal';
import { type Trial, tryCommands } from '../commands/try-commands.js';
import { openDatabase } from '../connection/open-database.js';
import { addOwnTables } from '../files/first-database.js';
import { Migrator } from '../migrations/migrator.js';
import { allCalls, callsOf } from '../definition.js';
import type { Database, SqlFunctions, SqliteCalls } from '../../sqlite-api.js';
import { decodeEntry, encodeEntry } from './entry.js';
import { describe } from './repeat-change.js';
import { type DifferenceRules, Replica } from './replica.js';

const NEVER_DIFFERS: DifferenceRules = {
  isChosen: () => false,
  found(_replica, _entry, mismatches) {
    throw new Error(`${mismatches.map(describe).join(', ')} when it is repeated after its trial`);
  },
};

/**
 * The single database in memory, for tests. As on a member, a command is tried, undone and repeated from its record.
 */
export class SingleInMemory {
  readonly #replica: Replica;

  /** @throws {FlotillaError} InvalidConfig */
  constructor(migrations: readonly Migration[]) {
    const database = openDatabase(IN_MEMORY);
    addOwnTables(database.connection.native, '');
    const [replica, migrator] = [(this.#replica = new Replica(database)), new Migrator(migrations, 0)];
    try {
      this.#apply({ change: { kind: 'upgrade' }, result: undefined });
      while (!migrator.isDone(replica)) {
        const error = this.#apply(migrator.tryNext(replica));
        if (error !== undefined) throw error;
      }
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** @param inTurn Runs a call when it is its turn */
  callsOf<Commands extends SqlFunctions, Queries extends SqlFunctions>(
    { commands, queries }: { readonly commands: Commands; readonly queries: Queries },
    inTurn: (call: () => unknown) => Promise<unknown>,
  ): SqliteCalls<Commands, Queries> {
    return {
      commands: callsOf(commands, (run) => inTurn(() => this.#command(run))),
      queries: callsOf(queries, (run) => inTurn(() => runFunction(this.#replica.database, run))),
    };
  }

  readonly allCallsOf: typeof allCalls = allCalls;

  #command(run: (db: Database) => unknown): unknown {
    const [settled] = this.#apply(tryCommands(this.#replica.database, [{ run }])).values();
    if (settled?.status === 'rejected') throw settled.reason;
    return settled?.value;
  }

  close(): void {
    this.#replica.database.close();
  }

  #apply<Result>({ change, result }: Trial<Result>): Result {
    const replica = this.#replica;
    const entry = encodeEntry({ origin: '', base: replica.version, deviation: 0, member: 1, patienceMs: 0, change });
    replica.apply(decodeEntry(entry), NEVER_DIFFERS);
    replica.commit();
    return result;
  }
}
