import { isBytes } from '@flotilla/errors/internal';
import type { NativeDatabase } from '@flotilla/sqlite-engine/internal';
import type { SqlValue } from '../../sqlite-api.js';
import type { KeptValues } from './kept-values.js';

/** Where the running statement gets what would differ between replicas. Each method may throw to end the statement. */
export interface Surroundings {
  /** The present time in ms since 1970. @param byText The function that has met the text 'now', if one has */
  now(byText?: string): number;
  randomBytes(length: number): Uint8Array;
  useTimeZone?(): void;
  /** Called before each call of a function of time. */
  useTimeFunction?(): void;
  /** Whether the statement may fail for lack of memory. One that a replica repeats must run to its end. */
  readonly mayBeRefused?: boolean;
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

export const TIME_FUNCTIONS: readonly string[] = [...Object.keys(TIME_ARGUMENTS), ...Object.keys(CURRENT)];

/** Calls the function of that name on a connection where it is not replaced. */
type BuiltIn = (name: string, args: readonly SqlValue[]) => SqlValue;

/** Replaces SQLite's functions of chance and time, also in defaults, triggers and views. */
export function replaceFunctions(
  database: Pick<NativeDatabase, 'function'>,
  surroundings: () => Surroundings,
  builtIn: BuiltIn,
  kept: KeptValues,
): void {
  // With another number of arguments than `compute` declares, SQLite finds its own function, and reports the mistake.
  const define = (name: string, options: object, compute: (...args: SqlValue[]) => SqlValue): void => {
    const counted = (...args: SqlValue[]): SqlValue => {
      const result = compute(...args);
      if (surroundings().mayBeRefused === true) kept.addCall(name, args, result);
      return result;
    };
    Object.defineProperty(counted, 'length', { value: compute.length });
    database.function(name, { useBigIntArguments: true, ...options }, counted);
  };
  const now = (byText?: string): string => new Date(surroundings().now(byText)).toISOString();

  define('random', {}, () => Buffer.from(surroundings().randomBytes(8)).readBigInt64BE());
  define('randomblob', {}, (given) => {
    const length = Math.max(1, Math.trunc(Number(given)) || 1);
    return length > BLOB_BYTES_MAX ? builtIn('randomblob', [given]) : surroundings().randomBytes(length);
  });
  for (const [name, format] of Object.entries(CURRENT)) {
    define(name, {}, () => {
      surroundings().useTimeFunction?.();
      return builtIn(format, [now()]);
    });
  }
  for (const [name, [first, last = first]] of Object.entries(TIME_ARGUMENTS)) {
    const compute = (...given: SqlValue[]): SqlValue => {
      surroundings().useTimeFunction?.();
      const args = (given.length === first ? [...given, 'now'] : given).flatMap((value, at): SqlValue[] => {
        const word = wordOf(value);
        if (at > last && (word === 'localtime' || word === 'utc')) surroundings().useTimeZone?.();
        if (at < first || at > last) return [value];
        if (word === 'subsec' || word === 'subsecond') return first === last ? [now(name), word] : [now(name)];
        return [word === 'now' ? now(name) : value];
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
