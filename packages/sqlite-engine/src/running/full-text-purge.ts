// Removes the words of deleted rows from full-text indexes (sqlite.org/fts5.html, sections 6.9 and 6.12).
import { HAS_FULL_TEXT, PURGE_FULL_TEXT } from '@flotilla/tenants/internal';
import type { Database, SqlFunctions } from '../database-api.js';

const INDEXES = `SELECT name FROM sqlite_schema
  WHERE type = 'table' AND rootpage = 0 AND replace(replace(sql, '"', ''), '\`', '') GLOB '*[Uu][Ss][Ii][Nn][Gg]*[Ff][Tt][Ss][345]*'`;
/** An index with at most this many rows of content is built anew, which takes a moment. */
const REBUILT_ROWS_MAX = 10_000;

/** The functions that each member has beside those of its program. No caller can name them. */
export const OWN_FUNCTIONS: SqlFunctions = {
  [HAS_FULL_TEXT.name]: (db) => db.prepare(INDEXES).get() !== undefined,
  [PURGE_FULL_TEXT.name]: (db) =>
    db
      .prepare<{ name: string }>(INDEXES)
      .all()
      .flatMap(({ name }) => (purge(db, name) ? [] : [name])),
};

/**
 * Returns false if words may be left. `optimize` merges the parts of an index, but does nothing if there is only one,
 * as with `secure-delete`, which leaves the first word of each page. `rebuild` is safe only with content of its own.
 */
function purge(db: Database, name: string): boolean {
  const table = (suffix: string): string => `"${name.replaceAll('"', '""')}${suffix}"`;
  const has = (suffix: string): boolean =>
    db.prepare('SELECT 1 FROM sqlite_schema WHERE name = ?').get(name + suffix) !== undefined;
  const finds = (sql: string): boolean => db.prepare(sql).get() !== undefined;
  const isSecure = has('_config') && finds(`SELECT 1 FROM ${table('_config')} WHERE k = 'secure-delete' AND v`);
  const mayRebuild =
    has('_content') && (isSecure || !finds(`SELECT 1 FROM ${table('_content')} LIMIT 1 OFFSET ${REBUILT_ROWS_MAX}`));
  db.exec(`INSERT INTO ${table('')} (${table('')}) VALUES ('${mayRebuild ? 'rebuild' : 'optimize'}')`);
  return mayRebuild || !isSecure;
}
