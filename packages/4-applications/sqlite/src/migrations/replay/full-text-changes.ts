import { digestOf } from './row-digest.js';
import type { SqlConnection } from './sql-connection.js';

type Session = ReturnType<SqlConnection['native']['createSession']>;

/**
 * The texts that one command stores in full-text tables, which the digest of rows leaves out. The log has their
 * digest where members wrote floats with different digits.
 */
export class FullTextChanges implements Disposable {
  readonly #connection: SqlConnection;
  readonly #sessions: readonly Session[];

  constructor(connection: SqlConnection) {
    this.#connection = connection;
    this.#sessions = connection.ofSchema(contentTablesOf).map((table) => connection.native.createSession({ table }));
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
