import type { Http3Error } from './error-code.js';
import { connectionError, H3_FRAME_ERROR } from './error-code.js';
import { concatBytes, readVarint, varintLength } from './varint.js';

/** A source of bytes. Make one read at a time; `undefined` at the end. */
export interface ByteSource {
  read(): Promise<Uint8Array | undefined>;
}

/** Reads integers and exact numbers of bytes from a stream with arbitrary chunks. Make one read at a time. */
export class StreamReader {
  readonly #source: ByteSource;
  readonly #truncated: () => Http3Error;
  #buffer: Uint8Array = new Uint8Array();
  #ended = false;

  /** @param truncated Creates the error for a stream that ends too early. */
  constructor(source: ByteSource, truncated: () => Http3Error = truncatedFrame) {
    this.#source = source;
    this.#truncated = truncated;
  }

  /** Reads until at least `size` bytes are buffered; `false` if the stream ends first. */
  async #fill(size: number): Promise<boolean> {
    while (this.#buffer.length < size && !this.#ended) {
      const piece = await this.#source.read();
      if (piece === undefined) this.#ended = true;
      else this.#buffer = this.#buffer.length === 0 ? piece : concatBytes(this.#buffer, piece);
    }
    return this.#buffer.length >= size;
  }

  #take(size: number): Uint8Array {
    const taken = this.#buffer.subarray(0, size);
    this.#buffer = this.#buffer.subarray(size);
    return taken;
  }

  /** The next integer; `undefined` if the stream has ended. Throws {@link Http3Error} if the integer is truncated. */
  async varint(): Promise<number | undefined> {
    if (!(await this.#fill(1))) return undefined;
    const length = varintLength(this.#buffer[0] ?? 0);
    if (!(await this.#fill(length))) throw this.#truncated();
    return readVarint(this.#take(length));
  }

  /**
   * Reads exactly `size` bytes. Throws {@link Http3Error} if the stream ends first. The caller must have checked `size`
   * against a limit.
   */
  async exactly(size: number): Promise<Uint8Array> {
    if (this.#buffer.length >= size) return this.#take(size);
    const whole = new Uint8Array(size);
    for (let offset = 0; offset < size;) {
      const piece = await this.some(size - offset);
      if (piece === undefined) throw this.#truncated();
      whole.set(piece, offset);
      offset += piece.length;
    }
    return whole;
  }

  /** Reads and discards `size` bytes. Throws {@link Http3Error} if the stream ends first. */
  async skip(size: number): Promise<void> {
    for (let left = size; left > 0;) {
      const piece = await this.some(left);
      if (piece === undefined) throw this.#truncated();
      left -= piece.length;
    }
  }

  /** Reads from 1 to `max` bytes; `undefined` at the end. */
  async some(max: number = Number.POSITIVE_INFINITY): Promise<Uint8Array | undefined> {
    if (!(await this.#fill(1))) return undefined;
    return this.#take(Math.min(max, this.#buffer.length));
  }
}

export function truncatedFrame(): Http3Error {
  return connectionError(H3_FRAME_ERROR, 'truncated frame');
}
