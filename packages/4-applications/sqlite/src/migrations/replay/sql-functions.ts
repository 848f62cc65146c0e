import { isBytes } from '@flotilla/errors/internal';
import type { NativeDatabase } from '@flotilla/sqlite-engine/internal';
import type { SqlValue } from '../../sqlite-api.js';

/** The time and the chance with which a statement ran. */
export interface Surroundings {
  /** In ms since 1970. */
  readonly nowMs: number;
  randomBytes(length: number): Uint8Array;
}

/** The positions of the times among the arguments of each function (sqlite.org/lang_datefunc.html). */
const TIME_ARGUMENTS = {
  date: [0],
  time: [0],
  datetime: [0],
  julianday: [0],
  unixepoch: [0],
  strftime: [1],
  timediff: [0, 1],
} as const;
const CURRENT = { current_date: 'date', current_time: 'time', current_timestamp: 'datetime' } as const;
/** SQLITE_MAX_LENGTH */
const BLOB_BYTES_MAX = 1_000_000_000;

/** Calls the function of that name on a connection where it is not replaced. */
type BuiltIn = (name: string, args: readonly SqlValue[]) => SqlValue;

/** Replaces SQLite's functions of chance and time, also in defaults, triggers and views. */
export function replaceFunctions(
  database: Pick<NativeDatabase, 'function'>,
  surroundings: () => Surroundings,
  builtIn: BuiltIn,
): void {
  // With another number of arguments than `compute` declares, SQLite finds its own function, and reports the mistake.
  const define = (name: string, options: object, compute: (...args: SqlValue[]) => SqlValue): void =>
    database.function(name, { useBigIntArguments: true, ...options }, compute);
  const now = (): string => new Date(surroundings().nowMs).toISOString();

  define('random', {}, () => Buffer.from(surroundings().randomBytes(8)).readBigInt64BE());
  define('randomblob', {}, (given) => {
    const length = Math.max(1, Math.trunc(Number(given)) || 1);
    return length > BLOB_BYTES_MAX ? builtIn('randomblob', [given]) : surroundings().randomBytes(length);
  });
  for (const [name, format] of Object.entries(CURRENT)) define(name, {}, () => builtIn(format, [now()]));
  for (const [name, [first, last = first]] of Object.entries(TIME_ARGUMENTS)) {
    const compute = (...given: SqlValue[]): SqlValue => {
      const args = (given.length === first ? [...given, 'now'] : given).flatMap((value, at): SqlValue[] => {
        const word = wordOf(value);
        if (at < first || at > last) return [value];
        if (word === 'subsec' || word === 'subsecond') return first === last ? [now(), word] : [now()];
        return [word === 'now' ? now() : value];
      });
      return builtIn(name, args);
    };
    // Only deterministic functions may be used in an index.
    if (first === last) define(name, { deterministic: true, varargs: true }, compute);
    else define(name, { deterministic: true }, (one, other) => compute(one, other));
  }
}

/** An argument as SQLite compares it with its keywords: a blob counts as text, which ends at the first NUL. */
function wordOf(value: SqlValue): string | undefined {
  const text = isBytes(value) ? Buffer.from(value).toString() : value;
  return typeof text === 'string' ? text.split('\0', 1)[0]?.toLowerCase() : undefined;
}
