export const SCHEMA = 'CREATE TABLE rows (id INTEGER PRIMARY KEY, value BLOB)';
export const INSERT = 'INSERT INTO rows (value) VALUES (?)';
/** The value with which rates are measured. */
export const SMALL: Uint8Array = new Uint8Array(256).fill(1);
/** The value that fills the database. Its row takes one page of SQLite. */
export const LARGE: Uint8Array = new Uint8Array(4_000).fill(1);
export const LAST_ROW = 'SELECT id, length(value) AS bytes FROM rows ORDER BY id DESC LIMIT 1';

/** `SCHEMA`, and further tables with an index each, as an application has them. */
export function schemaWith(tables: number): string {
  const further = Array.from(
    { length: tables - 1 },
    (_, n) => `CREATE TABLE t${n} (id INTEGER PRIMARY KEY, owner TEXT NOT NULL, title TEXT, at INTEGER DEFAULT 0);
      CREATE INDEX t${n}_by_owner ON t${n} (owner, at)`,
  );
  return [SCHEMA, ...further].join(';');
}
