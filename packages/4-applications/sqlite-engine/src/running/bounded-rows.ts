import { getHeapStatistics } from 'node:v8';
import { isBytes, limitExceeded } from '@flotilla/errors/internal';
import { configure, type NativeDatabase, type NativeStatement } from '../connection/node-sqlite.js';
import type { Compiled, PlainConnection } from '../connection/plain-connection.js';
import type { SqlValue } from '../database-api.js';
import type { NameRules, RowFormat } from '../sql/parameters.js';
import { FEW_ROWS, isLargeRow, limitedForm } from './few-rows.js';

/** What a row and a value take in the heap beside their text, roughly. */
const OVERHEAD_BYTES = 32;

/** On Deno, a thread whose heap is full ends its whole process, and the call would do the same to the next leader. */
const ROWS_BYTES_MAX = Math.floor(Math.min(256 * 1_048_576, getHeapStatistics().heap_size_limit / 8));
/** A row's share of that, in the limited form of a query. */
const ROW_BYTES_MAX = Math.floor(ROWS_BYTES_MAX / FEW_ROWS);
const IS_DENO = 'Deno' in globalThis;

/**
 * A query may make a value of so many times the size of its tenant, as `hex` or `json_group_array` of all rows does.
 */
const VALUE_PER_FILE = 4;

/**
 * SQLite's own memory has no limit on Node, so a `group_concat` over a join that lacks its condition could end the
 * member. Until the result is disposed, such a statement fails with SQLITE_TOOBIG.
 */
export function boundValues({ limits }: NativeDatabase, fileBytes: number): Disposable {
  const usual = limits.length;
  limits.length = Math.min(usual, Math.max(ROWS_BYTES_MAX, VALUE_PER_FILE * fileBytes));
  return { [Symbol.dispose]: () => void (limits.length = usual) };
}

/** Deno keeps some memory for each `iterate` until its statement is freed, so a statement serves only so many. */
const ITERATIONS_MAX = 200;

/** How a statement is read on Deno. */
interface Reading {
  readonly limited: NativeStatement | undefined;
  /** Whether its last result was too large for the limited form. The next would probably be computed twice. */
  wasLarge: boolean;
  iterations: number;
}

const readings = new WeakMap<NativeStatement, Reading>();

/** Like `all` of a statement that is configured with these options. @throws {FlotillaError} LimitExceeded */
export function boundedRows(
  connection: PlainConnection,
  compiled: Compiled,
  values: readonly SqlValue[],
  options: NameRules & RowFormat,
): unknown[] {
  const statement = compiled.statement as NativeStatement;
  if (!IS_DENO) return countedRows(statement, values).rows;
  const reading = readings.get(statement) ?? newReading(connection.native, statement);
  if (reading.limited !== undefined && !reading.wasLarge) {
    try {
      const rows = configure(reading.limited, options, options).all(...values);
      if (rows.length < FEW_ROWS) return rows;
    } catch (error) {
      if (!isLargeRow(error)) throw error;
    }
  }
  if (++reading.iterations >= ITERATIONS_MAX) connection.forget(compiled.sql);
  const { rows, bytes } = countedRows(statement, values);
  reading.wasLarge = rows.length >= FEW_ROWS || bytes > ROW_BYTES_MAX;
  return rows;
}

function newReading(database: NativeDatabase, statement: NativeStatement): Reading {
  const limited = limitedForm(database, statement, ROW_BYTES_MAX - OVERHEAD_BYTES * statement.columns().length);
  const reading = { limited, wasLarge: false, iterations: 0 };
  readings.set(statement, reading);
  return reading;
}

function countedRows(statement: NativeStatement, values: readonly SqlValue[]): { rows: unknown[]; bytes: number } {
  const rows = [];
  let bytes = 0;
  const iterator = statement.iterate(...values);
  try {
    for (const row of iterator) {
      for (const value of Object.values(row as object) as unknown[])
        bytes += OVERHEAD_BYTES + (typeof value === 'string' || isBytes(value) ? value.length : 0);
      if (bytes > ROWS_BYTES_MAX) {
        const message = `the rows of one statement take more than ${ROWS_BYTES_MAX} bytes; read them with LIMIT, or with iterate`;
        throw limitExceeded('the rows of one statement', ROWS_BYTES_MAX, bytes, message);
      }
      rows.push(row);
    }
  } finally {
    // After a value that cannot be read, the statement would go on running, and keep its transaction from ending.
    iterator.return?.();
  }
  return { rows, bytes };
}
