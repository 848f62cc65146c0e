import { limitExceeded } from '@flotilla/errors/internal';
import { denoHere } from '@flotilla/node/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import type { SqlValue } from '../../sqlite-api.js';

/** What a value takes on the heap besides its text, in bytes. The content of a blob is outside the heap. */
const VALUE_BYTES = { plain: 24, blob: 200 };
/** The rest is left for the program, and for replicas whose heap is fuller. */
const HEAP_SHARE = 0.5;

/**
 * Node keeps the arguments and the result of each call of a replaced function until the statement ends. This ends a
 * statement with an error before it would end the process, and with it each replica that repeats it.
 */
export class KeptValues {
  readonly #bytesMax = bytesMaxHere();
  #bytes = 0;

  beginStatement(): void {
    this.#bytes = 0;
  }

  /** @throws {FlotillaError} LimitExceeded */
  addCall(name: string, args: readonly SqlValue[], result: SqlValue): void {
    for (const value of args) this.#bytes += heapBytesOf(value);
    this.#bytes += heapBytesOf(result);
    if (this.#bytes <= this.#bytesMax) return;
    const message =
      `the statement calls ${name}() so often that Node would keep more than half of its heap for these calls. ` +
      'Divide the statement, or start all members with a larger --max-old-space-size';
    throw limitExceeded('bytes that the calls of a statement keep', this.#bytesMax, this.#bytes, message);
  }
}

function bytesMaxHere(): number {
  const heapBytes = denoHere() === undefined ? systemRuntime.memory?.()?.heapLimitBytes : undefined;
  return heapBytes === undefined ? Infinity : Math.floor(HEAP_SHARE * heapBytes);
}

function heapBytesOf(value: SqlValue): number {
  if (value instanceof Uint8Array) return VALUE_BYTES.blob;
  return VALUE_BYTES.plain + (typeof value === 'string' ? value.length : 0);
}
