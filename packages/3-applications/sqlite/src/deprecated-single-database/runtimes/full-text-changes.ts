import { digestOf } from '../connection/row-digest.js';
import type { SqlConnection } from '../connection/sql-connection.js';

type Session = ReturnType<SqlConnection['native']['createSession']>;

/**
 * The texts that one command stores in full-text tables, which the digest of rows leaves out. They are compared while
 * members write floats with other digits, so that such a difference is noticed as any other.
 */
export class FullTextChanges implements Disposable {
  readonly #connection: SqlConnection;
  readonly #tables: readonly string[];
  readonly #sessions: readonly Session[];

  constructor(connection: SqlConnection) {
    this.#connection = connection;
    this.#tables = connection.ofSchema(contentTablesOf);
    this.#sessions = this.#tables.map((table) => connection.native.createSession({ table }));
  }

  /** False if the schema may have changed. A session fails if its table has gone. */
  get areReadable(): boolean {
    return this.#connection.ofSchema(contentTablesOf) === this.#tables;
  }

  /**
   * Undefined if no table stores texts. Call it only at the end of the command: it makes each index write its pending
   * rows, which is slow, and changes what `changes()` returns.
   */
  digest(): number | undefined {
    const sums = this.#sessions.flatMap((session) => {
      const changes = this.#connection.watched(() => session.patchset());
      // The order of the rows is undefined (sqlite.org/session/sqlite3session_changeset.html).
      return [changes.length, changes.reduce((sum, byte) => sum + byte, 0)];
    });
    return sums.length > 0 ? digestOf(sums) : undefined;
  }

  [Symbol.dispose](): void {
    for (const session of this.#sessions) session.close();
  }
}

function contentTablesOf(connection: SqlConnection): readonly string[] {
  const sql =
    "SELECT name FROM sqlite_schema WHERE type = 'table' AND name IN " +
    "(SELECT name || '_content' FROM sqlite_schema WHERE type = 'table' AND rootpage = 0) ORDER BY name";
  return connection.own<{ name: string }>(sql).map(({ name }) => name);
}
