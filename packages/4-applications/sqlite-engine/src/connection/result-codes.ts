// On Deno 2.9, some errors of SQLite have only a message. Their codes tell damage and a full disk from a bad statement.
import type { NativeDatabase } from './native-types.js';

/** Any other message has the code 1 (sqlite.org/rescode.html). */
const RESULT_CODES: readonly (readonly [RegExp, number])[] = [
  [/^database (table|schema) is locked: /, 262],
  [/^database is locked$/, 5],
  [/^database table is locked$/, 6],
  [/^out of memory$/, 7],
  [/^attempt to write a readonly database$/, 8],
  [/^disk I\/O error$/, 10],
  [/^(database disk image is malformed$|malformed database schema )/, 11],
  [/^(fts5: corrupt|fts5: missing row|undersize RTree blobs)/, 267],
  [/^database or disk is full$/, 13],
  [/^unable to open database file$/, 14],
  [/^string or blob too big$/, 18],
  [/^CHECK constraint failed/, 275],
  [/^FOREIGN KEY constraint failed/, 787],
  [/^NOT NULL constraint failed/, 1_299],
  [/^UNIQUE constraint failed/, 2_067],
  [/^cannot store \w+ value in \w+ column /, 3_091],
  [/^datatype mismatch$/, 20],
  [/^file is not a database$/, 26],
];

export function withResultCode(error: Error): Error {
  const errcode = RESULT_CODES.find(([pattern]) => pattern.test(error.message))?.[1] ?? 1;
  return Object.assign(error, { code: 'ERR_SQLITE_ERROR', errcode });
}

/** Gives the errors of a connection's scripts the codes that they lack. */
export function addCodesToScripts(database: NativeDatabase): void {
  const exec = database.exec.bind(database);
  database.exec = (sql) => {
    try {
      exec(sql);
    } catch (error) {
      const { code, errcode } = error as { readonly code?: unknown; readonly errcode?: unknown };
      throw code === 'ERR_SQLITE_ERROR' && errcode === undefined ? withResultCode(error as Error) : error;
    }
  };
}
