import { invariant } from '@flotilla/errors';
import type { BoundedCache } from '@flotilla/runtime/internal';
import {
  addExactMath,
  bytecodeOf,
  type Compiled,
  hasVirtualTables,
  type NativeDatabase,
  type NativeStatement,
  openNative,
  resultCodeOf,
  statementCache,
} from '@flotilla/sqlite-engine/internal';
import { type SqlConnection, THIS_COMPUTER } from './sql-connection.js';
import { type Surroundings, TIME_FUNCTIONS } from './sql-functions.js';

/** SQLITE_LOCKED_SHAREDCACHE: the schema has changes that are not committed. */
const SCHEMA_LOCKED = 262;
const FUNCTIONS_OF_CONNECTION = ['changes', 'last_insert_rowid', 'total_changes'];

/** Ends a read when it first calls a replaced function of time. */
const USES_TIME = new Error('the statement calls a function of time');
const WITHOUT_TIME: Surroundings = {
  ...THIS_COMPUTER,
  useTimeFunction() {
    throw USES_TIME;
  },
};

/** The statements that call functions of time: compiled on the plain connection, or null if they cannot run there. */
const timedStatements = (): BoundedCache<string, NativeStatement | null> => statementCache();

/**
 * Runs reads. The functions of time that writes need are 25 times slower than SQLite's own, and cannot be switched off.
 * So a read that calls one moves to a plain connection. That shares the cache of the first, and so sees what is not
 * committed (sqlite.org/sharedcache.html).
 */
export class SqlReader {
  readonly #connection: SqlConnection;
  readonly #plain: NativeDatabase | undefined;

  /** @param sharedLocation The URI with which `connection` was opened, if it shares its cache */
  constructor(connection: SqlConnection, sharedLocation: string | undefined) {
    this.#connection = connection;
    if (sharedLocation === undefined) return;
    this.#plain = connection.watched(() => openNative(sharedLocation));
    addExactMath(this.#plain);
    this.#plain.exec('PRAGMA read_uncommitted = ON; PRAGMA query_only = ON');
  }

  /** Calls `run` with the statement, and perhaps once more with another. */
  read<T>(compiled: Compiled, run: (statement: NativeStatement) => T): T {
    const connection = this.#connection;
    const { sql, statement } = compiled;
    invariant(statement !== undefined, 'a read is compiled');
    const timed = connection.ofSchema(timedStatements);
    let plain = timed.get(sql);
    if (plain === undefined) {
      try {
        return connection.watched(() => run(statement), WITHOUT_TIME);
      } catch (error) {
        if (error !== USES_TIME) throw error;
      }
      plain = this.#compilePlain(compiled);
      if (plain !== undefined) timed.set(sql, plain);
    }
    return connection.watched(() => {
      try {
        return run(plain ?? statement);
      } catch (error) {
        if (resultCodeOf(error) !== SCHEMA_LOCKED) throw error;
        return run(statement);
      }
    });
  }

  /** A statement that no other run uses, as an iterator needs it. */
  statementOfItsOwn(compiled: Compiled): NativeStatement {
    return (
      this.#compilePlain(compiled) ?? this.#connection.watched(() => this.#connection.native.prepare(compiled.sql))
    );
  }

  close(): void {
    this.#plain?.close();
  }

  /** Null if the statement stays on the first connection, and undefined if it does so until the next commit. */
  #compilePlain({ sql, tokens: [first = 'select'] }: Compiled): NativeStatement | null | undefined {
    const connection = this.#connection;
    if (this.#plain === undefined || !['select', 'with', 'values'].includes(first)) return null;
    const { functions, pureFunctions, virtualTables, readsTemporaryTable } = bytecodeOf(connection, sql);
    const isTimed = TIME_FUNCTIONS.some((name) => functions.has(name) || pureFunctions.has(name));
    // A virtual table may keep a cache in each connection, which only a commit renews.
    const needsFirst =
      readsTemporaryTable ||
      FUNCTIONS_OF_CONNECTION.some((name) => functions.has(name)) ||
      (virtualTables.size > 0 && connection.ofSchema(hasVirtualTables));
    if (!isTimed || needsFirst) return null;
    try {
      return this.#plain.prepare(sql);
    } catch (error) {
      // Any other error comes from a temporary view.
      return resultCodeOf(error) === SCHEMA_LOCKED ? undefined : null;
    }
  }
}
