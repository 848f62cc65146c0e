// The database of all accounts. Its first four tables are those of better-auth. No page has a grant for it.
import type { Database, SqlValue } from 'flotilla/sqlite';
import type { QueryResult } from 'kysely';

export const migrations = [
  `CREATE TABLE user (
     id TEXT PRIMARY KEY, name TEXT NOT NULL, email TEXT NOT NULL UNIQUE, emailVerified INTEGER NOT NULL, image TEXT,
     createdAt DATE NOT NULL, updatedAt DATE NOT NULL);
   CREATE TABLE session (
     id TEXT PRIMARY KEY, userId TEXT NOT NULL REFERENCES user (id) ON DELETE CASCADE, token TEXT NOT NULL UNIQUE,
     expiresAt DATE NOT NULL, ipAddress TEXT, userAgent TEXT, createdAt DATE NOT NULL, updatedAt DATE NOT NULL);
   CREATE TABLE account (
     id TEXT PRIMARY KEY, userId TEXT NOT NULL REFERENCES user (id) ON DELETE CASCADE, accountId TEXT NOT NULL,
     providerId TEXT NOT NULL, accessToken TEXT, refreshToken TEXT, idToken TEXT, accessTokenExpiresAt DATE,
     refreshTokenExpiresAt DATE, scope TEXT, password TEXT, createdAt DATE NOT NULL, updatedAt DATE NOT NULL);
   CREATE TABLE verification (
     id TEXT PRIMARY KEY, identifier TEXT NOT NULL, value TEXT NOT NULL, expiresAt DATE NOT NULL,
     createdAt DATE NOT NULL, updatedAt DATE NOT NULL);
   CREATE INDEX session_of_user ON session (userId);
   CREATE INDEX account_of_user ON account (userId);
   CREATE INDEX verification_by_identifier ON verification (identifier);
   CREATE TABLE secrets (name TEXT PRIMARY KEY, value TEXT NOT NULL)`,
];

function execute(db: Database, sql: string, parameters: readonly unknown[]): QueryResult<never> {
  const statement = db.prepare<never>(sql);
  if (statement.columns().length > 0) return { rows: statement.all(...(parameters as SqlValue[])) };
  const { changes, lastInsertRowid } = statement.run(...(parameters as SqlValue[]));
  return { rows: [], numAffectedRows: BigInt(changes), insertId: BigInt(lastInsertRowid) };
}

export const commands = {
  write: execute,
  /** Each member proposes a secret when it starts, and all get the first proposal. */
  agreeOnSecret(db: Database, name: string, proposal: string): string {
    db.prepare('INSERT OR IGNORE INTO secrets VALUES (?, ?)').run(name, proposal);
    return String(db.prepare('SELECT value FROM secrets WHERE name = ?').get(name)?.['value']);
  },
};

export const queries = { read: execute };
