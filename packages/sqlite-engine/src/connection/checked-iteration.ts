// On Deno 2.9, `iterate` takes any error for the end of the rows. A result would be cut short in silence, and a command
// would go on after a write that has failed.
import type { SqlValue } from '../database-api.js';
import type { NativeDatabase, NativeStatement } from './native-types.js';
import { withResultCode } from './result-codes.js';

const FAILING_QUERY = "SELECT json('{')";
const NO_ERROR = 'not an error';
/** A name may have 255 bytes (sqlite.org/c3ref/create_function.html). */
const TOO_LONG_NAME = 'x'.repeat(256);

/** What becomes of an error of `iterate`. `recorded`: the connection still knows its message. */
export type IterationErrors = 'thrown' | 'recorded' | 'lost';

/** Tries it on an empty database. */
export function iterationErrorsOf(database: NativeDatabase): IterationErrors {
  const messageAfter = (sql: string): string => {
    const statement = database.prepare(sql);
    Array.from(statement.iterate());
    return lastMessageOf(database);
  };
  try {
    return messageAfter(FAILING_QUERY) !== NO_ERROR && messageAfter('SELECT 1') === NO_ERROR ? 'recorded' : 'lost';
  } catch {
    return 'thrown';
  }
}

/** Makes `iterate` throw its errors, in all statements that a connection prepares from now on. */
export function checkIterations(database: NativeDatabase, errors: IterationErrors): void {
  if (errors === 'thrown') return;
  const prepare = database.prepare.bind(database);
  database.prepare = (sql) => {
    const statement = prepare(sql);
    if (errors === 'recorded') checkEnds(database, statement);
    else statement.iterate = (...values) => statement.all(...values).values();
    return statement;
  };
}

/** SQLite refuses this call without noting an error, so the runtime throws the message of the last statement. */
function lastMessageOf(database: NativeDatabase): string {
  // The stack of that error would cost more than a small query.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    database.function(TOO_LONG_NAME, {}, () => null);
    return '';
  } catch (error) {
    return (error as Error).message;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

function checkEnds(database: NativeDatabase, statement: NativeStatement): void {
  const iterate = statement.iterate.bind(statement);
  const setReadBigInts = statement.setReadBigInts.bind(statement);
  let readsBigInts = false;
  function* checked(rows: Iterator<unknown>): Generator<unknown, void, undefined> {
    // An integer that is too large for a number is an error of which SQLite knows nothing.
    setReadBigInts(true);
    try {
      for (let next = rows.next(); next.done !== true; next = rows.next())
        yield readsBigInts ? next.value : withNumbers(next.value as Record<string, SqlValue>);
      const message = lastMessageOf(database);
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
