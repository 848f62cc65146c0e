// The digest of rows leaves virtual tables out. While members write floats with other digits, this one covers the texts
// that full-text tables store, so that such a difference is noticed as any other.
import type { OpenDatabase } from '../connection/open-database.js';
import { digestOf } from '../connection/row-digest.js';
import type { SqlConnection } from '../connection/sql-connection.js';
import type { Written } from '../connection/sql-writer.js';

/** Runs a write, and adds `fullTextDigest` to its result if any full-text table stores texts. */
export function withFullTextDigest({ connection, writer }: OpenDatabase, write: () => Written): Written {
  const tables = connection.ofSchema(contentTablesOf);
  if (tables.length === 0) return write();
  const sessions = tables.map((table) => connection.native.createSession({ table }));
  try {
    const written = write();
    // A session reads within a savepoint, which makes a full-text index write its pending rows.
    writer.counters.remember();
    const sums = sessions.flatMap((session) => {
      const changes = connection.watched(() => session.patchset());
      // The order of the rows is undefined (sqlite.org/session/sqlite3session_changeset.html).
      return [changes.length, changes.reduce((sum, byte) => sum + byte, 0)];
    });
    return { ...written, fullTextDigest: digestOf(sums) };
  } finally {
    for (const session of sessions) session.close();
  }
}

function contentTablesOf(connection: SqlConnection): readonly string[] {
  const sql =
    "SELECT name FROM sqlite_schema WHERE type = 'table' AND name IN " +
    "(SELECT name || '_content' FROM sqlite_schema WHERE type = 'table' AND rootpage = 0) ORDER BY name";
  return connection.own<{ name: string }>(sql).map(({ name }) => name);
}
