import { type FileHandle, readInto } from '../files.js';
import { corrupt } from '../storage-errors.js';

const WINDOW_BYTES = 1024 * 1024;

/**
 * Reads a segment from front to back through a window. Returned bytes are valid until the next `fill` and may be
 * modified.
 */
export class SegmentReader {
  readonly path: string;
  readonly #handle: Pick<FileHandle, 'readAt'>;
  readonly #end: number;
  #window: Uint8Array = new Uint8Array(0);
  #start = 0;
  #length = 0;

  /** @param end Number of bytes to read. The file must be at least this long. */
  constructor(handle: Pick<FileHandle, 'path' | 'readAt'>, end: number) {
    this.path = handle.path;
    this.#handle = handle;
    this.#end = end;
  }

  /** Returns the bytes if they are in the window. */
  peek(position: number, length: number): Uint8Array | undefined {
    const at = position - this.#start;
    return at >= 0 && at + length <= this.#length ? this.#window.subarray(at, at + length) : undefined;
  }

  /** Moves the window so that it begins with these bytes. @throws StorageCorrupt if the file is shorter than `end` */
  async fill(position: number, length: number): Promise<Uint8Array> {
    const wanted = Math.min(Math.max(length, WINDOW_BYTES), this.#end - position);
    if (wanted < length) throw corrupt(this.path, position, `expected ${length} bytes before byte ${this.#end}`);
    if (this.#window.length < wanted) this.#window = new Uint8Array(wanted);
    this.#start = position;
    this.#length = 0;
    this.#length = (await readInto(this.#handle, position, this.#window.subarray(0, wanted))).length;
    if (this.#length < wanted) throw corrupt(this.path, position + this.#length, 'unexpected end of file');
    return this.#window.subarray(0, length);
  }
}
