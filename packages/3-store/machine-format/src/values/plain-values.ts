// Most results are lists of rows. cborg makes a token for each name and value of each row, and decodes each name
// again. This writes and reads the same bytes directly. Whatever it does not know, it leaves to the general code.
import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { NESTING_MAX } from './value-limits.js';

/** The result for a value that needs the general code, which also names any mistake. */
export const NOT_PLAIN: unique symbol = Symbol('not plain');

/** The result for a value whose first parts exceed the limit. */
export const TOO_LARGE: unique symbol = Symbol('too large');

/** Ends a direct reading. One error serves all, since a stack trace would cost more than the reading. */
const GIVEN_UP = /* @__PURE__ */ new Error('not plain');

const MAJOR = { unsigned: 0, negative: 0x20, text: 0x60, array: 0x80, map: 0xa0, tag: 0xc0 };
const SIMPLE = { false: 0xf4, true: 0xf5, null: 0xf6, undefined: 0xf7, float64: 0xfb };
export const TAG = { date: 1, bigint: 2, negativeBigint: 3, set: 258, map: 259, selfDescribed: 55_799 } as const;
const DATE_TAG = 0xc1;
/** The general code reads a deeper value. */
const READ_DEPTH_MAX = 16;
/** The first byte of an item, and a count of up to eight bytes (RFC 8949, section 3). */
const HEAD_BYTES_MAX = 9;
/** The size of the buffer that is kept between calls. */
const KEPT_BYTES = 65_536;
/** Up to these lengths, a loop over ASCII characters is faster than TextEncoder, and than TextDecoder. */
const [SHORT_TEXT, JOINED_TEXT] = [256, 12];
/** The general code is faster for a value of which more than one part in four needs it, beyond the first 16 parts. */
const OTHER_PARTS = { free: 16, oneIn: 4 };
const FLOAT = /* @__PURE__ */ new DataView(new ArrayBuffer(8));

/** A getter may encode another value meanwhile, so a writer takes it. */
let spare: Uint8Array | undefined;

/**
 * @param bytesMax It stops once it has written more
 * @param other Checks and encodes a part that is not plain, such as a Date. Undefined if it cannot be stored
 */
export function encodePlain(
  value: unknown,
  bytesMax: number,
  other: (part: unknown) => Uint8Array | undefined,
): Uint8Array | typeof TOO_LARGE | undefined {
  const writer = new PlainWriter(spare ?? new Uint8Array(KEPT_BYTES), bytesMax, other);
  spare = undefined;
  const isPlain = writer.value(value, 0);
  if (writer.bytes.length === KEPT_BYTES) spare = writer.bytes;
  if (isPlain) return writer.bytes.slice(0, writer.at);
  return writer.at > bytesMax ? TOO_LARGE : undefined;
}

class PlainWriter {
  bytes: Uint8Array;
  at = 0;
  readonly #bytesMax: number;
  readonly #other: (part: unknown) => Uint8Array | undefined;
  #parts = 0;
  #otherParts = 0;

  constructor(bytes: Uint8Array, bytesMax: number, other: (part: unknown) => Uint8Array | undefined) {
    this.bytes = bytes;
    this.#bytesMax = bytesMax;
    this.#other = other;
  }

  value(value: unknown, depth: number): boolean {
    if (this.at > this.#bytesMax) return false;
    this.#parts++;
    if (typeof value === 'string') return this.#text(value);
    if (typeof value === 'number' && Number.isSafeInteger(value) && !Object.is(value, -0))
      return value < 0 ? this.#head(MAJOR.negative, -1 - value) : this.#head(MAJOR.unsigned, value);
    if (typeof value === 'number' && needs64Bits(value)) return this.#float(value);
    if (typeof value === 'boolean') return this.#head(value ? SIMPLE.true : SIMPLE.false, 0);
    if (value === null || value === undefined) return this.#head(value === null ? SIMPLE.null : SIMPLE.undefined, 0);
    if (typeof value !== 'object') return this.#otherPart(value);
    if (depth >= NESTING_MAX) return false;
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype === Array.prototype && Array.isArray(value)) {
      const { length } = value;
      if (length > this.#bytesMax) return false;
      this.#head(MAJOR.array, length);
      for (let at = 0; at < length; at++) if (!this.value(value[at], depth + 1)) return false;
      return true;
    }
    if (prototype === Set.prototype) return this.#set(value as Set<unknown>, depth + 1);
    if (prototype === Map.prototype) return this.#map(value as Map<unknown, unknown>, depth + 1);
    const seconds = prototype === Date.prototype ? (value as Date).getTime() / 1_000 : 0;
    if (needs64Bits(seconds)) return this.#head(DATE_TAG, 0) && this.#float(seconds);
    if (prototype !== Object.prototype && prototype !== null) return this.#otherPart(value);
    if (Object.getOwnPropertySymbols(value).length > 0) return false;
    const names = Object.keys(value);
    this.#head(MAJOR.map, names.length);
    for (const name of names)
      if (!this.#text(name) || !this.value((value as Record<string, unknown>)[name], depth + 1)) return false;
    return true;
  }

  #set(members: Set<unknown>, depth: number): boolean {
    this.#head(MAJOR.tag, TAG.set);
    this.#head(MAJOR.array, members.size);
    for (const member of members) if (!this.value(member, depth)) return false;
    return true;
  }

  #map(entries: Map<unknown, unknown>, depth: number): boolean {
    this.#head(MAJOR.tag, TAG.map);
    this.#head(MAJOR.map, entries.size);
    for (const [key, item] of entries) if (!this.value(key, depth) || !this.value(item, depth)) return false;
    return true;
  }

  #otherPart(part: unknown): boolean {
    // Large bytes would be copied three times.
    if (part instanceof Uint8Array && part.length > KEPT_BYTES) return false;
    return !hasTooManyOthers(this.#parts, ++this.#otherParts) && this.#raw(this.#other(part));
  }

  #float(value: number): true {
    this.#head(SIMPLE.float64, 0);
    FLOAT.setFloat64(0, value);
    for (let at = 0; at < 8; at++) this.bytes[this.at++] = FLOAT.getUint8(at);
    return true;
  }

  #text(text: string): boolean {
    const start = this.at;
    if (text.length <= SHORT_TEXT) {
      this.#head(MAJOR.text, text.length);
      const { bytes, at } = this;
      let usedBits = 0;
      for (let each = 0; each < text.length; each++) {
        const code = text.charCodeAt(each);
        bytes[at + each] = code;
        usedBits |= code;
      }
      const isAscii = usedBits < 0x80;
      this.at = isAscii ? at + text.length : start;
      if (isAscii) return true;
    }
    if (text.length > this.#bytesMax || !text.isWellFormed()) return false;
    const encoded = utf8Encode(text);
    return this.#head(MAJOR.text, encoded.length) && this.#raw(encoded);
  }

  /** It leaves space for a short text. */
  #head(major: number, count: number): true {
    const bytes = this.#reserve(HEAD_BYTES_MAX + SHORT_TEXT);
    const size = count < 24 ? 0 : count < 0x100 ? 1 : count < 0x1_0000 ? 2 : count < 2 ** 32 ? 4 : 8;
    bytes[this.at] = major | (size === 0 ? count : 24 + Math.log2(size));
    for (let at = size, left = count; at > 0; at--, left = Math.floor(left / 256)) bytes[this.at + at] = left & 0xff;
    this.at += 1 + size;
    return true;
  }

  #raw(part: Uint8Array | undefined): boolean {
    if (part === undefined) return false;
    this.#reserve(part.length).set(part, this.at);
    this.at += part.length;
    return true;
  }

  #reserve(count: number): Uint8Array {
    if (this.at + count <= this.bytes.length) return this.bytes;
    const larger = new Uint8Array(2 * (this.at + count));
    larger.set(this.bytes);
    return (this.bytes = larger);
  }
}

function hasTooManyOthers(parts: number, otherParts: number): boolean {
  return otherParts > OTHER_PARTS.free + parts / OTHER_PARTS.oneIn;
}

/** cborg writes any other float in 16 or 32 bits. */
function needs64Bits(value: number): boolean {
  return !Object.is(Math.fround(value), value);
}

/** A date is stored in seconds. The library's own decoder truncates the product, which loses a millisecond of some. */
export function dateOf(seconds: number): Date {
  return new Date(Math.trunc(seconds) * 1_000 + Math.round((seconds % 1) * 1_000));
}

type DecodeFirst = (bytes: Uint8Array) => readonly [value: unknown, rest: Uint8Array];

/** @param other Decodes a part that is not plain */
export function decodePlain(bytes: Uint8Array, other: DecodeFirst): unknown {
  const reader = new PlainReader(bytes, other);
  try {
    const value = reader.value(0);
    return reader.at === bytes.length ? value : NOT_PLAIN;
  } catch {
    return NOT_PLAIN;
  }
}

class PlainReader {
  at = 0;
  readonly #bytes: Uint8Array;
  readonly #other: DecodeFirst;
  /** By depth: the names of the last object, which the next row has too. */
  readonly #names: string[][] = [];
  #parts = 0;
  #otherParts = 0;

  constructor(bytes: Uint8Array, other: DecodeFirst) {
    this.#bytes = bytes;
    this.#other = other;
  }

  value(depth: number): unknown {
    const first = this.#bytes[this.at];
    if (first === undefined || depth > READ_DEPTH_MAX) throw GIVEN_UP;
    this.#parts++;
    const major = first & 0xe0;
    if (major === MAJOR.unsigned) return this.#count();
    if (major === MAJOR.text) return this.#text(undefined);
    if (major === MAJOR.negative) return -1 - this.#count();
    if (major === MAJOR.array) {
      const items = [];
      for (let left = this.#count(); left > 0; left--) items.push(this.value(depth + 1));
      return items;
    }
    if (major === MAJOR.map) {
      const fields: Record<string, unknown> = {};
      const names = (this.#names[depth] ??= []);
      for (let at = 0, count = this.#count(); at < count; at++) {
        const name = (names[at] = this.#text(names[at]));
        if (name === '__proto__') throw GIVEN_UP;
        fields[name] = this.value(depth + 1);
      }
      return fields;
    }
    if (first >= SIMPLE.false && first <= SIMPLE.undefined) {
      this.at++;
      if (first === SIMPLE.undefined) return undefined;
      return first === SIMPLE.null ? null : first === SIMPLE.true;
    }
    if (first === SIMPLE.float64) return this.#float();
    if (first === DATE_TAG && this.#bytes[this.at + 1] === SIMPLE.float64) {
      this.at++;
      return dateOf(this.#float());
    }
    if (hasTooManyOthers(this.#parts, ++this.#otherParts)) throw GIVEN_UP;
    const [value, rest] = this.#other(this.#bytes.subarray(this.at));
    this.at = this.#bytes.length - rest.length;
    return value;
  }

  #float(): number {
    for (let at = 0; at < 8; at++) FLOAT.setUint8(at, this.#bytes[this.at + 1 + at] as number);
    this.at += 9;
    return FLOAT.getFloat64(0);
  }

  #count(): number {
    const minor = (this.#bytes[this.at++] as number) & 0x1f;
    if (minor < 24) return minor;
    let count = 0;
    for (let left = 1 << (minor - 24); left > 0; left--) count = 256 * count + (this.#bytes[this.at++] as number);
    // Beyond the end, it is NaN.
    if (minor > 27 || !(count < Number.MAX_SAFE_INTEGER)) throw GIVEN_UP;
    return count;
  }

  /** @param likely It is returned if it fits, which saves making a string */
  #text(likely: string | undefined): string {
    const bytes = this.#bytes;
    if (((bytes[this.at] as number) & 0xe0) !== MAJOR.text) throw GIVEN_UP;
    const length = this.#count();
    const start = this.at;
    if ((this.at += length) > bytes.length) throw GIVEN_UP;
    let at = 0;
    if (likely?.length === length) {
      while (at < length && (bytes[start + at] as number) < 0x80 && likely.charCodeAt(at) === bytes[start + at]) at++;
      if (at === length) return likely;
    }
    if (length <= JOINED_TEXT) {
      let text = '';
      for (at = start; at < this.at && (bytes[at] as number) < 0x80; at++)
        text += String.fromCharCode(bytes[at] as number);
      if (at === this.at) return text;
    }
    return utf8Decode(bytes.subarray(start, this.at));
  }
}
