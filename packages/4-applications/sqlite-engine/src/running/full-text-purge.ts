// Removes the words of deleted rows from full-text indexes (sqlite.org/fts5.html, sections 6.9 and 6.12).
import { hasExternalContent } from '../connection/node-sqlite.js';
import type { Database } from '../database-api.js';

const VIRTUAL_TABLES = "SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND rootpage = 0";
const FULL_TEXT = /\bUSING\s*["'`[]?fts[345]\b/i;
/** An index with at most this many rows of content is built anew, which takes a moment. */
const REBUILT_ROWS_MAX = 10_000;

interface Index {
  readonly name: string;
  readonly sql: string;
}

export function hasFullText(db: Database): boolean {
  return indexesOf(db).length > 0;
}

/** Returns the names of the indexes that may still have deleted words. */
export function purgeFullText(db: Database): string[] {
  return indexesOf(db).flatMap((index) => (purge(db, index) ? [] : [index.name]));
}

function indexesOf(db: Database): Index[] {
  return db
    .prepare<Index>(VIRTUAL_TABLES)
    .all()
    .filter(({ sql }) => FULL_TEXT.test(sql));
}

/**
 * Returns false if words may be left. `optimize` merges the parts of an index, but does nothing if there is only one,
 * as with `secure-delete`, which leaves the first word of each page. `rebuild` is safe only with content of its own.
 */
function purge(db: Database, { name, sql: definition }: Index): boolean {
  const table = (suffix: string): string => `"${name.replaceAll('"', '""')}${suffix}"`;
  const has = (suffix: string): boolean =>
    db.prepare('SELECT 1 FROM sqlite_schema WHERE name = ?').get(name + suffix) !== undefined;
  const finds = (sql: string): boolean => db.prepare(sql).get() !== undefined;
  const isSecure = has('_config') && finds(`SELECT 1 FROM ${table('_config')} WHERE k = 'secure-delete' AND v`);
  const mayRebuild =
    !hasExternalContent(definition) &&
    (isSecure || !finds(`SELECT 1 FROM ${table('_content')} LIMIT 1 OFFSET ${REBUILT_ROWS_MAX}`));
  db.exec(`INSERT INTO ${table('')} (${table('')}) VALUES ('${mayRebuild ? 'rebuild' : 'optimize'}')`);
  return mayRebuild || !isSecure;
}
