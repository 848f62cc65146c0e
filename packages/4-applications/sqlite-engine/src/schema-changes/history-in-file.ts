import type { DatabaseSync } from 'node:sqlite';
import type { MigrationIdentity } from '@flotilla/machine/internal';
import { identityOf } from './migration-identities.js';

const HAS_HISTORY = "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = 'flotilla_migrations'";

/**
 * The migrations that Flotilla has run on a file. Undefined if the file has no such history, or if SQLite cannot read
 * it, which the leader explains when it gets the file.
 *
 * @param path Not of a file in WAL mode, beside which SQLite would create files
 */
export function historyInFile(path: string): MigrationIdentity[] | undefined {
  let database: DatabaseSync | undefined;
  try {
    // An import would keep the command from starting where a flag has disabled this module.
    database = new (process.getBuiltinModule('node:sqlite').DatabaseSync)(path, { readOnly: true });
    if (database.prepare(HAS_HISTORY).get() === undefined) return undefined;
    const rows = database.prepare('SELECT sql FROM flotilla_migrations ORDER BY number').all() as { sql: string }[];
    return rows.map(({ sql }) => identityOf(sql));
  } catch {
    return undefined;
  } finally {
    database?.close();
  }
}
