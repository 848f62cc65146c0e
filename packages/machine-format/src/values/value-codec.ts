// Values are CBOR (RFC 8949), with the registered tags for Map, Set, Date and bigint.
import { toHex } from '@flotilla/bytes';
import { fromHex, inThisRealm } from '@flotilla/bytes/internal';
import { malformedFrame } from '@flotilla/errors/internal';
import {
  decode,
  decodeFirst,
  type DecodeOptions,
  encode,
  type EncodeOptions,
  objectToTokens,
  Token,
  Type,
} from 'cborg';
import { checkStorable } from './storable.js';

const TAG = { date: 1, bigint: 2, negativeBigint: 3, set: 258, map: 259 } as const;

// `cborg/extended` has these tags, but copies its tables in each call. `cborg/taglib` would add eleven more to each
// page.
const ENCODING: EncodeOptions = {
  // Keeps the order of keys. The option is declared without `undefined`.
  mapSorter: undefined as never,
  typeEncoders: {
    number: (value: number) => (Object.is(value, -0) ? [new Token(Type.float, value)] : null),
    bigint(value: bigint) {
      const hex = (value < 0n ? -1n - value : value).toString(16);
      const bytes = fromHex(hex.length % 2 === 0 ? hex : `0${hex}`);
      return [new Token(Type.tag, value < 0n ? TAG.negativeBigint : TAG.bigint), new Token(Type.bytes, bytes)];
    },
    Date: (date: Date) => [new Token(Type.tag, TAG.date), new Token(Type.float, date.getTime() / 1_000)],
    Set: (set: Set<unknown>, _, options) => [new Token(Type.tag, TAG.set), objectToTokens([...set], options)],
    Map: (map: Map<unknown, unknown>, _, options) => [
      new Token(Type.tag, TAG.map),
      new Token(Type.map, map.size),
      Array.from(map, ([key, value]) => [objectToTokens(key, options), objectToTokens(value, options)]),
    ],
  },
};

const DECODING: DecodeOptions = {
  tags: {
    [TAG.bigint]: decodeBigint,
    [TAG.negativeBigint]: (content) => -1n - decodeBigint(content),
    [TAG.date]: decodeDate,
    [TAG.set]: (content) => new Set(content() as unknown[]),
    [TAG.map]: (content) => new Map(content.entries()),
  },
};

function decodeBigint(content: () => unknown): bigint {
  return BigInt(`0x0${toHex(content() as Uint8Array)}`);
}

/** A date is stored in seconds. The library's own decoder truncates the product, which loses a millisecond of some. */
function decodeDate(content: () => unknown): Date {
  const seconds = Number(content());
  return new Date(Math.trunc(seconds) * 1_000 + Math.round((seconds % 1) * 1_000));
}

/**
 * Encodes a value. Equal values give equal bytes on every runtime, and keys keep their order.
 *
 * @param name Begins the path in an error
 * @throws {FlotillaError} InvalidArgument if a part cannot be stored
 */
export function encodeValue(value: unknown, name: string = 'value'): Uint8Array {
  checkStorable(value, [name]);
  return encodeChecked(value);
}

/** Encodes a value whose parts are known to be storable. */
export function encodeChecked(value: unknown): Uint8Array {
  return encode(value, ENCODING);
}

/** The value, which shares no memory with the bytes. @throws {FlotillaError} MalformedFrame */
export function decodeValue(bytes: Uint8Array): unknown {
  try {
    return decode(inThisRealm(bytes), DECODING);
  } catch (cause) {
    throw malformedFrame('not a stored value', { cause });
  }
}

/** The first of several values in a row (RFC 8742), and the bytes after it. Throws as `decodeValue` does. */
export function decodeFirstValue(bytes: Uint8Array): readonly [value: unknown, rest: Uint8Array] {
  try {
    return decodeFirst(inThisRealm(bytes), DECODING);
  } catch (cause) {
    throw malformedFrame('not a stored value', { cause });
  }
}
