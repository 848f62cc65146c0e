export const SCHEMA = 'CREATE TABLE rows (id INTEGER PRIMARY KEY, value BLOB)';
export const INSERT = 'INSERT INTO rows (value) VALUES (?)';
/** The value with which rates are measured. */
export const SMALL: Uint8Array = new Uint8Array(256).fill(1);
/** The value that fills the database. Its row takes one page of SQLite. */
export const LARGE: Uint8Array = new Uint8Array(4_000).fill(1);
