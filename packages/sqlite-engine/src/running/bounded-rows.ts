import { getHeapStatistics } from 'node:v8';
import { isBytes, limitExceeded } from '@flotilla/errors/internal';
import type { NativeDatabase, NativeStatement } from '../connection/node-sqlite.js';
import type { SqlValue } from '../database-api.js';

/** What a row and a value take in the heap beside their text, roughly. */
const OVERHEAD_BYTES = 32;

/** On Deno, a thread whose heap is full ends its whole process, and the call would do the same to the next leader. */
const ROWS_BYTES_MAX = Math.floor(Math.min(256 * 1_048_576, getHeapStatistics().heap_size_limit / 8));

/**
 * A query may make a value of so many times the size of its tenant, as `hex` or `json_group_array` of all rows does.
 */
const VALUE_PER_FILE = 4;

/**
 * SQLite's own memory has no limit on Node, so a `group_concat` over a join that lacks its condition could end the
 * member. Until the result is disposed, such a statement fails with SQLITE_TOOBIG.
 */
export function boundValues({ limits }: NativeDatabase, fileBytes: number): Disposable | undefined {
  if (limits === undefined) return undefined;
  const usual = limits.length;
  limits.length = Math.min(usual, Math.max(ROWS_BYTES_MAX, VALUE_PER_FILE * fileBytes));
  return { [Symbol.dispose]: () => void (limits.length = usual) };
}

/** Like `all` of a statement. @throws {FlotillaError} LimitExceeded */
export function boundedRows(
  statement: NativeStatement,
  values: readonly SqlValue[],
  bytesMax: number = ROWS_BYTES_MAX,
): unknown[] {
  const rows = [];
  let bytes = 0;
  const iterator = statement.iterate(...values);
  try {
    for (const row of iterator) {
      for (const value of Object.values(row as object) as unknown[])
        bytes += OVERHEAD_BYTES + (typeof value === 'string' || isBytes(value) ? value.length : 0);
      if (bytes > bytesMax) {
        const message = `the rows of one statement take more than ${bytesMax} bytes; read them with LIMIT, or with iterate`;
        throw limitExceeded('the rows of one statement', bytesMax, bytes, message);
      }
      rows.push(row);
    }
  } finally {
    // After a value that cannot be read, the statement would go on running, and keep its transaction from ending.
    iterator.return?.();
  }
  return rows;
}
