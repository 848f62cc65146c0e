// What operators learn of each call: how long it has run, and whether SQLite has refused one of its statements.
import { toOneByteString } from '@flotilla/protocol/internal';

const MESSAGE_LENGTH_MAX = 200;
/** Drizzle and Kysely give the error of SQLite as a cause. */
const CAUSES_MAX = 3;

/**
 * The message of an error of SQLite; undefined for any other error. Some messages quote a value, as of a full-text
 * search. If the arguments of the call have a word of that part, it is left out.
 */
export function sqliteMessageOf(thrown: unknown, args: Uint8Array, causes: number = CAUSES_MAX): string | undefined {
  if (!(thrown instanceof Error)) return undefined;
  if ((thrown as { readonly code?: unknown }).code !== 'ERR_SQLITE_ERROR')
    return causes === 0 ? undefined : sqliteMessageOf(thrown.cause, args, causes - 1);
  const [, start = '', detail = ''] = /^([^:"']*)(.*)/s.exec(thrown.message.slice(0, MESSAGE_LENGTH_MAX)) ?? [];
  const given = toOneByteString(args).toLowerCase();
  const words = detail.toLowerCase().match(/[^\s:"'.,()]+/g) ?? [];
  const mayQuote = words.some((word) => /[^ -~]/.test(word) || given.includes(word));
  return mayQuote ? start.trim() : start + detail;
}
