import { getHeapStatistics } from 'node:v8';
import { isBytes, limitExceeded } from '@flotilla/errors/internal';
import type { NativeStatement } from '../connection/node-sqlite.js';
import type { SqlValue } from '../database-api.js';

/** What a row and a value take in the heap beside their text, roughly. */
const OVERHEAD_BYTES = 32;

/** On Deno, a thread whose heap is full ends its whole process, and the call would do the same to the next leader. */
const ROWS_BYTES_MAX = Math.floor(Math.min(256 * 1_048_576, getHeapStatistics().heap_size_limit / 8));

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
