// What operators learn of each call: how long it has run, and whether SQLite has refused one of its statements.
import { toOneByteString } from '@flotilla/protocol/internal';

const MESSAGE_LENGTH_MAX = 200;
/** Drizzle and Kysely give the error of SQLite as a cause. */
const CAUSES_MAX = 3;
/** The result codes SQLITE_ERROR and SQLITE_CONSTRAINT_TRIGGER (sqlite.org/rescode.html). */
const CODES = { generic: 1, raised: 1_811 };
/** The rest of these messages comes from the schema. */
const NAMES_CONSTRAINT = /^(UNIQUE|NOT NULL|CHECK) constraint failed: /;
/** How the common messages of SQLite with the generic code begin. */
const KNOWN_STARTS = [
  /^(no such |ambiguous column name|table \S+ (has|already) |misuse of |wrong number of arguments|too many )/,
  /^(near "|incomplete input|unrecognized token|cannot (start|commit|rollback))/,
  /^(fts5: |bad JSON path|malformed JSON|integer overflow)/,
];

interface SqliteError extends Error {
  readonly code?: unknown;
  readonly errcode?: unknown;
  readonly errstr?: unknown;
}

/**
 * The message of an error of SQLite; undefined for any other error. Some messages quote a value, as of a full-text
 * search. If the arguments of the call have a word of that part, it is left out. The text of a RAISE is never given.
 */
export function sqliteMessageOf(thrown: unknown, args: Uint8Array, causes: number = CAUSES_MAX): string | undefined {
  if (!(thrown instanceof Error)) return undefined;
  if ((thrown as SqliteError).code !== 'ERR_SQLITE_ERROR')
    return causes === 0 ? undefined : sqliteMessageOf(thrown.cause, args, causes - 1);
  const { message, errcode = CODES.generic, errstr } = thrown as SqliteError;
  if (errcode === CODES.raised) return 'a trigger has raised an error';
  // On Deno, some errors lack their code, so any unknown text may be from a RAISE.
  const lacksCode = errcode === CODES.generic && errstr === undefined;
  if (lacksCode && !KNOWN_STARTS.some((start) => start.test(message))) return 'a statement has failed';
  const text = message.slice(0, MESSAGE_LENGTH_MAX);
  if (NAMES_CONSTRAINT.test(text)) return text;
  const [, start = '', detail = ''] = /^([^:"']*)(.*)/s.exec(text) ?? [];
  const given = toOneByteString(args).toLowerCase();
  const words = detail.toLowerCase().match(/[^\s:"'.,()]+/g) ?? [];
  const mayQuote = words.some((word) => /[^ -~]/.test(word) || given.includes(word));
  return mayQuote ? start.trim() : start + detail;
}
