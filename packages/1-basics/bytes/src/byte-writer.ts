import { utf8Encode } from './text.js';

const CAPACITY_DEFAULT = 256;
/** Size of the arrays that the results of `cut` share. */
export const SHARED_BYTES = 8_192;
const TWO_32 = 0x1_0000_0000;

/**
 * Writes little-endian integers, varints, bytes and text into one reusable array that grows by doubling.
 *
 * Integers are safe integers ≥ 0. A value that is out of range throws RangeError before anything is written. Not for
 * secrets: `reset` does not clear the array.
 */
export class ByteWriter {
  #bytes: Uint8Array;
  #length = 0;
  /** True from `reserveShared` until the result is taken. */
  #mayShare = false;

  /** @param capacity Initial size in bytes. If the result has exactly this size, `take` returns it without a copy. */
  constructor(capacity: number = CAPACITY_DEFAULT) {
    this.#bytes = new Uint8Array(capacity);
  }

  /** Bytes written so far. */
  get length(): number {
    return this.#length;
  }

  /** Discards what was written and keeps the array. Earlier results of `view` become invalid. */
  reset(): void {
    this.#length = 0;
  }

  /** Discards everything after the first `length` bytes. */
  truncate(length: number): void {
    if (!(length >= 0 && length <= this.#length))
      throw new RangeError(`cannot truncate ${this.#length} bytes to ${length}`);
    this.#length = length;
  }

  /** Makes room for `count` more bytes. */
  reserve(count: number): void {
    const needed = this.#length + count;
    if (needed > this.#bytes.length) this.#grow(needed);
  }

  #grow(needed: number): void {
    // Long bytes are often followed by a few numbers, which must not double the array.
    const capacity = Math.max(needed + ((needed >>> 16) << 8), this.#bytes.length * 2, 16);
    const grown = this.#mayShare && capacity <= SHARED_BYTES / 2 ? sharedRange(capacity) : new Uint8Array(capacity);
    if (this.#length > 0) grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
  }

  /** One byte, 0 to 255. */
  u8(value: number): void {
    if ((value & 0xff) !== value) throw new RangeError(`must be an unsigned 8-bit integer, got ${value}`);
    if (this.#length === this.#bytes.length) this.#grow(this.#length + 1);
    this.#bytes[this.#length++] = value;
  }

  /** Two bytes, little-endian. */
  u16(value: number): void {
    if ((value & 0xffff) !== value) throw new RangeError(`must be an unsigned 16-bit integer, got ${value}`);
    this.reserve(2);
    const bytes = this.#bytes;
    const at = this.#length;
    bytes[at] = value;
    bytes[at + 1] = value >>> 8;
    this.#length = at + 2;
  }

  /** Four bytes, little-endian. */
  u32(value: number): void {
    if (value >>> 0 !== value) throw new RangeError(`must be an unsigned 32-bit integer, got ${value}`);
    this.reserve(4);
    this.#putU32(this.#length, value);
    this.#length += 4;
  }

  #putU32(at: number, value: number): void {
    const bytes = this.#bytes;
    bytes[at] = value;
    bytes[at + 1] = value >>> 8;
    bytes[at + 2] = value >>> 16;
    bytes[at + 3] = value >>> 24;
  }

  /** Eight bytes, little-endian, for a safe integer ≥ 0. */
  u64(value: number): void {
    if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`must be a safe integer ≥ 0, got ${value}`);
    this.reserve(8);
    this.#putU32(this.#length, value >>> 0);
    this.#putU32(this.#length + 4, (value / TWO_32) >>> 0);
    this.#length += 8;
  }

  /** Overwrites four bytes, for example with a length or checksum that is known only at the end. */
  patchU32(offset: number, value: number): void {
    new DataView(this.#bytes.buffer, this.#bytes.byteOffset, this.#length).setUint32(offset, value, true);
  }

  /**
   * A safe integer ≥ 0 in 1 to 8 bytes: seven bits per byte, low bits first; the high bit marks that more bytes follow.
   */
  varint(value: number): void {
    if (value < 0x80 && value >>> 0 === value) {
      if (this.#length === this.#bytes.length) this.#grow(this.#length + 1);
      this.#bytes[this.#length++] = value;
      return;
    }
    if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`must be a safe integer ≥ 0, got ${value}`);
    // Reserve the exact length here: an array of the right size must not grow for its last varint.
    if (this.#bytes.length - this.#length < VARINT_BYTES_MAX) this.reserve(varintLength(value));
    const bytes = this.#bytes;
    let at = this.#length;
    let rest = value;
    while (rest >= 0x1000_0000) {
      bytes[at++] = (rest % 128) | 0x80;
      rest = Math.floor(rest / 128);
    }
    while (rest >= 0x80) {
      bytes[at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    bytes[at++] = rest;
    this.#length = at;
  }

  /** A boolean as one byte, 0 or 1. */
  boolean(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  /** The bytes without a length. `start` and `count` select a range of them, which spares the caller a view. */
  raw(bytes: Uint8Array, start: number = 0, count: number = bytes.length - start): void {
    this.reserve(count);
    copyRange(bytes, start, count, this.#bytes, this.#length);
    this.#length += count;
  }

  /** A varint length, then one byte for each character. The caller ensures that all are below 256. */
  latin1(text: string): void {
    const count = text.length;
    this.varint(count);
    this.reserve(count);
    const bytes = this.#bytes;
    const at = this.#length;
    for (let i = 0; i < count; i++) bytes[at + i] = text.charCodeAt(i);
    this.#length = at + count;
  }

  /** A varint length, then the bytes. */
  bytes(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.raw(bytes);
  }

  /** A varint length in bytes, then the text as UTF-8. */
  string(text: string): void {
    this.bytes(utf8Encode(text));
  }

  /** Returns what was written as a view. The next write or `reset` invalidates it. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  /** Returns a copy of what was written. */
  copy(): Uint8Array {
    return this.#bytes.slice(0, this.#length);
  }

  /** Returns what was written, without a copy if possible, and leaves the writer empty. */
  take(): Uint8Array {
    const bytes = this.#bytes;
    const taken = this.#length === bytes.length ? bytes : bytes.subarray(0, this.#length);
    this.#bytes = EMPTY;
    this.#mayShare = false;
    this.#length = 0;
    return taken;
  }

  /** Like `reserve`, before a series of writes that ends with `cut`. */
  reserveShared(count: number): void {
    this.#mayShare = true;
    this.reserve(count);
  }

  /**
   * Like `take`, after `reserveShared`. A new array costs more than writing a small message, so the small results of
   * all writers share their `buffer`: do not transfer it, and do not keep them for long. The writer keeps no memory.
   */
  cut(): Uint8Array {
    if (this.#bytes === lastRange) sharedOffset -= this.#bytes.length - this.#length;
    return this.take();
  }
}

const EMPTY = new Uint8Array(0);

let shared = EMPTY;
/** The bytes of `shared` before this offset are given out. */
let sharedOffset = 0;
/** The range that was given out last. Only its unused end can be given out again. */
let lastRange: Uint8Array | undefined;

function sharedRange(length: number): Uint8Array {
  if (sharedOffset + length > shared.length) {
    shared = new Uint8Array(SHARED_BYTES);
    sharedOffset = 0;
  }
  sharedOffset += length;
  lastRange = shared.subarray(sharedOffset - length, sharedOffset);
  return lastRange;
}

/** The size of an array of `length` bytes as `ByteWriter.bytes` writes it. */
export function prefixedLength(length: number): number {
  return varintLength(length) + length;
}

/** Maximum length of a varint: eight groups of seven bits hold the 53 bits of a safe integer. */
export const VARINT_BYTES_MAX = 8;

/** Length of a safe integer ≥ 0 as a varint, 1 to 8 bytes. */
export function varintLength(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  if (value < 0x1000_0000) return 4;
  if (value < 0x8_0000_0000) return 5;
  if (value < 0x400_0000_0000) return 6;
  if (value < 0x2_0000_0000_0000) return 7;
  return 8;
}

/** Up to this many bytes, a loop is faster than `set`, and needs no view. */
const SHORT_COPY_MAX = 32;

/** Copies `length` bytes from `source` at `start` to `target` at `at`. The caller checks both ranges. */
export function copyRange(source: Uint8Array, start: number, length: number, target: Uint8Array, at: number): void {
  if (length <= SHORT_COPY_MAX) for (let i = 0; i < length; i++) target[at + i] = source[start + i] as number;
  else target.set(length === source.length ? source : source.subarray(start, start + length), at);
}
