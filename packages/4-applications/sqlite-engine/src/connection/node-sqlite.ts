// Opens connections that behave alike on all runtimes, and reads their errors.
import { FlotillaError, isError } from '@flotilla/errors/internal';
import { requireSupportedDeno } from '@flotilla/runtime/internal';
import type { NameRules, RowFormat } from '../sql/parameters.js';
import { checkIterations, type IterationErrors, iterationErrorsOf } from './checked-iteration.js';
import type { NativeDatabase, NativeStatement } from './native-types.js';
import { addCodesToScripts } from './result-codes.js';

export type { NativeDatabase, NativeStatement };

export const IN_MEMORY = ':memory:';

let iterationErrors: IterationErrors | undefined;

export function openNative(location: string): NativeDatabase {
  requireSupportedDeno();
  // A bundler would move an import to the top of a program that has no database, and may run where it is disabled.
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
  if (iterationErrors === undefined) {
    const empty = new DatabaseSync(IN_MEMORY) as NativeDatabase;
    iterationErrors = iterationErrorsOf(empty);
    empty.close();
  }
  const database = new DatabaseSync(location) as NativeDatabase;
  checkIterations(database, iterationErrors);
  addCodesToScripts(database);
  return database;
}

/** Statements are cached, so each run sets all options. */
export function configure(statement: NativeStatement, names: NameRules, rows: RowFormat): NativeStatement {
  statement.setAllowBareNamedParameters(names.allowBareNamedParameters);
  statement.setAllowUnknownNamedParameters(names.allowUnknownNamedParameters);
  statement.setReadBigInts(rows.readBigInts);
  statement.setReturnArrays(rows.returnArrays);
  return statement;
}

/** The extended result code of an error of SQLite, whose lowest byte is the primary one (sqlite.org/rescode.html). */
export function resultCodeOf(error: unknown): number | undefined {
  return isError(error) && 'errcode' in error && typeof error.errcode === 'number' ? error.errcode : undefined;
}

/** SQLITE_CORRUPT_VTAB. A program causes it when it lets a full-text index differ from its external content. */
export const INDEX_OUT_OF_STEP = 267;

/** Whether a virtual table calls itself corrupt. FTS5 reports damaged settings as a plain error. */
export function isIndexError(code: number | undefined, message: string): boolean {
  return code === INDEX_OUT_OF_STEP || (code === 1 && message.startsWith('invalid fts5 file format'));
}

/** Whether SQLite has found a file damaged: SQLITE_CORRUPT, or SQLITE_NOTADB. */
export function isDamage(error: unknown): boolean {
  const code = resultCodeOf(error) ?? 0;
  return code !== INDEX_OUT_OF_STEP && [11, 26].includes(code & 0xff);
}

export function damaged(path: string, reason: string, cause?: unknown): FlotillaError<'StorageCorrupt'> {
  const message = `the database ${path} is damaged: ${reason}`;
  return new FlotillaError('StorageCorrupt', { message, details: { path, offset: 0, reason }, cause });
}

/** Whether a table is a full-text index that does not keep its content itself, so that a program can let it differ. */
export function hasExternalContent(createTable: string): boolean {
  return /^CREATE VIRTUAL TABLE[^]*\bcontent\s*=/i.test(createTable);
}

/**
 * How FTS5 reports a part of its index that it cannot read. Its other complaints also arise when another SQLite gives a
 * stored float other digits, and so other words.
 */
export const UNREADABLE_INDEX: RegExp = /fts5: corrupt/;
