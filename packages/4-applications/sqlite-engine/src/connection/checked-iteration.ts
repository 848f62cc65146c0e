// On Deno 2.9, `iterate` takes any error for the end of the rows. A result would be cut short in silence, and a command
// would go on after a write that has failed.
import type { SqlValue } from '../database-api.js';
import type { NativeDatabase, NativeStatement } from './native-types.js';
import { withResultCode } from './result-codes.js';

const FAILING_QUERY = "SELECT json('{')";
const NO_STATEMENT = '--';
const NO_ERROR = 'not an error';
/** Without this option, `lastMessageOf` would crash SQLite (sqlite.org/compile.html#enable_api_armor). */
const CHECKS_ARGUMENTS = "SELECT 1 WHERE sqlite_compileoption_used('ENABLE_API_ARMOR')";

/** What becomes of an error of `iterate`. `recorded`: the connection still knows its message. */
export type IterationErrors = 'thrown' | 'recorded' | 'lost';

/** Tries it on an empty database. */
export function iterationErrorsOf(database: NativeDatabase): IterationErrors {
  try {
    Array.from(database.prepare(FAILING_QUERY).iterate());
  } catch {
    return 'thrown';
  }
  try {
    if (database.prepare(CHECKS_ARGUMENTS).get() === undefined) return 'lost';
    const empty = database.prepare(NO_STATEMENT);
    const messageAfter = (sql: string): string => (Array.from(database.prepare(sql).iterate()), lastMessageOf(empty));
    return messageAfter(FAILING_QUERY) !== NO_ERROR && messageAfter('SELECT 1') === NO_ERROR ? 'recorded' : 'lost';
  } catch {
    return 'lost';
  }
}

/** Makes `iterate` throw its errors, in all statements that a connection prepares from now on. */
export function checkIterations(database: NativeDatabase, errors: IterationErrors): void {
  if (errors === 'thrown') return;
  const prepare = database.prepare.bind(database);
  const empty = errors === 'recorded' ? prepare(NO_STATEMENT) : undefined;
  database.prepare = (sql) => {
    const statement = prepare(sql);
    if (empty !== undefined) checkEnds(statement, empty);
    else statement.iterate = (...values) => statement.all(...values).values();
    return statement;
  };
}

/**
 * SQLite refuses to run an empty statement without noting an error, so the runtime throws the message of the last
 * statement of that connection.
 */
function lastMessageOf(empty: NativeStatement): string {
  // The stack of that error would cost more than a small query.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    empty.get();
    return '';
  } catch (error) {
    return (error as Error).message;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

function checkEnds(statement: NativeStatement, empty: NativeStatement): void {
  const iterate = statement.iterate.bind(statement);
  const setReadBigInts = statement.setReadBigInts.bind(statement);
  let readsBigInts = false;
  function* checked(rows: Iterator<unknown>): Generator<unknown, void, undefined> {
    // An integer that is too large for a number is an error of which SQLite knows nothing.
    setReadBigInts(true);
    try {
      for (let next = rows.next(); next.done !== true; next = rows.next())
        yield readsBigInts ? next.value : withNumbers(next.value as Record<string, SqlValue>);
      const message = lastMessageOf(empty);
      if (message !== NO_ERROR) throw withResultCode(new Error(message));
    } finally {
      rows.return?.();
      setReadBigInts(readsBigInts);
    }
  }
  statement.setReadBigInts = (isOn) => setReadBigInts((readsBigInts = isOn));
  statement.iterate = (...values) => checked(iterate(...values));
}

/** Changes the row, which may be an array. */
function withNumbers(row: Record<string, SqlValue>): unknown {
  for (const [column, value] of Object.entries(row)) {
    if (typeof value !== 'bigint') continue;
    if (!Number.isSafeInteger(Number(value))) {
      const message = `the integer ${value} is too large for a number; read it with readBigInts`;
      throw Object.assign(new RangeError(message), { code: 'ERR_OUT_OF_RANGE' });
    }
    row[column] = Number(value);
  }
  return row;
}
