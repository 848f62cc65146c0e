// Values are CBOR (RFC 8949), with the registered tags for Map, Set, Date and bigint.
import { fromHex, inThisRealm, toHex } from '@flotilla/bytes/internal';
import { checkSize, malformedFrame, sizeExceeded } from '@flotilla/errors/internal';
import {
  decodeFirst,
  type DecodeOptions,
  encode,
  type EncodeOptions,
  objectToTokens,
  Token,
  Tokenizer,
  Type,
} from 'cborg';
import { NO_KEY } from '@flotilla/protocol/internal';
import { type Bytes, copyOfBytes, formOf, PLAIN, viewOf } from './byte-forms.js';
import { wtf8Decode, wtf8Encode } from './half-pairs.js';
import { dateOf, decodePlain, encodePlain, NOT_PLAIN, TAG, TOO_LARGE } from './plain-values.js';
import { StorableCheck } from './storable.js';
import { kindOf } from './value-kind.js';
import { ANY_VALUE_LIMIT, ARGUMENTS_LIMIT, type ValueLimit } from './value-limits.js';

const NOT_A_VALUE = 'not a stored value';

// `cborg/extended` has these tags, but copies its tables in each call. `cborg/taglib` would add eleven more to each
// page.
const ENCODING: EncodeOptions = {
  // Keeps the order of keys. The option is declared without `undefined`.
  mapSorter: undefined as never,
  typeEncoders: {
    number: (value: number) => (Object.is(value, -0) ? [new Token(Type.float, value)] : subnormalTokens(value)),
    string: (text: string) =>
      text.isWellFormed() ? null : [Object.assign(new Token(Type.string, text), { encodedBytes: wtf8Encode(text) })],
    bigint(value: bigint) {
      const hex = (value < 0n ? -1n - value : value).toString(16);
      const bytes = fromHex(hex.length % 2 === 0 ? hex : `0${hex}`);
      return [new Token(Type.tag, value < 0n ? TAG.negativeBigint : TAG.bigint), new Token(Type.bytes, bytes)];
    },
    Date: (date: Date) => [new Token(Type.tag, TAG.date), new Token(Type.float, date.getTime() / 1_000)],
    // It is `NO_KEY`. Earlier releases skip the tag, and have `undefined` for that instance.
    symbol: () => [new Token(Type.tag, TAG.selfDescribed), new Token(Type.undefined, undefined)],
    Uint8Array: bytesTokens,
    ArrayBuffer: bytesTokens,
    Set: (set: Set<unknown>, _, options) => [new Token(Type.tag, TAG.set), objectToTokens([...set], options)],
    Map: (map: Map<unknown, unknown>, _, options) => [
      new Token(Type.tag, TAG.map),
      new Token(Type.map, map.size),
      Array.from(map, ([key, value]) => [objectToTokens(key, options), objectToTokens(value, options)]),
    ],
  },
};

const DECODING: DecodeOptions = {
  rejectInvalidUtf8: true,
  tags: {
    [TAG.bigint]: decodeBigint,
    [TAG.negativeBigint]: (content) => -1n - decodeBigint(content),
    [TAG.date]: (content) => dateOf(Number(content())),
    [TAG.set]: (content) => new Set(content() as unknown[]),
    [TAG.map]: (content) => new Map(content.entries()),
    [TAG.selfDescribed]: (content) => markedValueOf(content()),
  },
};

/** It copies each text, so it reads only the values that are not UTF-8. */
class Wtf8Tokenizer extends Tokenizer {
  constructor(bytes: Uint8Array) {
    super(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length), {
      retainStringBytes: true,
      allowUndefined: true,
      allowBigInt: true,
      allowIndefinite: true,
    });
  }

  override next(): Token {
    const token = super.next();
    return token.byteValue === undefined ? token : new Token(Type.string, wtf8Decode(token.byteValue));
  }
}

/**
 * A subnormal float16 is stored as a float32, unless it is a power of two. cborg would write three bytes, and replicas
 * compare their bytes. Null for any other number.
 */
function subnormalTokens(value: number): Token[] | null {
  const units = Math.abs(value) * 2 ** 24;
  if (units >= 2 ** 10 || !Number.isInteger(units) || (units & (units - 1)) === 0) return null;
  const [bits = 0] = new Uint32Array(Float32Array.of(value).buffer);
  // cborg has no token for a float32. Its encoder of negative integers writes the type's first bits, and then -1 - n.
  const type = Object.assign(new Type(Type.negint.major, 'float32', true), { majorEncoded: Type.float.majorEncoded });
  return [new Token(type, -1 - bits)];
}

/**
 * The tag `selfDescribed` marks the form of bytes: once for a Buffer, and twice for an ArrayBuffer. It changes no value
 * for other readers (RFC 8949, section 3.4.6), so the oldest clients read plain bytes. They would refuse a new tag.
 */
function bytesTokens(bytes: Bytes): Token[] | null {
  const form = formOf(bytes) ?? PLAIN;
  if (form === PLAIN) return null;
  const marks = Array.from({ length: form }, () => new Token(Type.tag, TAG.selfDescribed));
  return [...marks, new Token(Type.bytes, viewOf(bytes))];
}

/** Stored arguments may have the tag before their list, where it means nothing. */
function markedValueOf(value: unknown): unknown {
  if (kindOf(value) !== 'bytes') return value === undefined ? NO_KEY : value;
  return copyOfBytes(value as Bytes, (formOf(value as Bytes) ?? PLAIN) + 1);
}

function decodeBigint(content: () => unknown): bigint {
  return BigInt(`0x0${toHex(content() as Uint8Array)}`);
}

/**
 * Encodes a value. Equal values give equal bytes on every runtime, and keys keep their order.
 *
 * @param name Begins the path in an error
 * @throws {FlotillaError} InvalidArgument if a part cannot be stored; LimitExceeded
 */
export function encodeValue(value: unknown, name: string = 'value', limit: ValueLimit = ANY_VALUE_LIMIT): Uint8Array {
  let bytes = encodePlain(value, limit.bytesMax, encodeLeaf);
  if (bytes === undefined || bytes === TOO_LARGE) {
    // A value that contains itself is too large as well, but the check names the place.
    new StorableCheck(limit).value(value, [name]);
    if (bytes === TOO_LARGE) throw sizeExceeded(limit.what, limit.bytesMax + 1, limit.bytesMax);
    bytes = encodeChecked(value);
  }
  checkSize(limit.what, bytes.length, limit.bytesMax);
  return bytes;
}

function encodeLeaf(part: unknown): Uint8Array | undefined {
  const kind = kindOf(part);
  return kind === 'primitive' || kind === 'date' || kind === 'bytes' ? encodeChecked(part) : undefined;
}

/** Encodes the arguments of a call, within their limit. */
export function encodeForMember(value: unknown, name: string): Uint8Array {
  return encodeValue(value, name, ARGUMENTS_LIMIT);
}

/** Encodes a value whose parts are known to be storable. */
export function encodeChecked(value: unknown): Uint8Array {
  return encode(value, ENCODING);
}

/** The value, which shares no memory with the bytes. @throws {FlotillaError} MalformedFrame */
export function decodeValue(bytes: Uint8Array): unknown {
  const plain = decodePlain(bytes, decodeFirstValue);
  if (plain !== NOT_PLAIN) return plain;
  const [value, rest] = decodeFirstValue(bytes);
  if (rest.length > 0) throw malformedFrame(NOT_A_VALUE);
  return value;
}

/** The first of several values in a row (RFC 8742), and the bytes after it. Throws as `decodeValue` does. */
export function decodeFirstValue(bytes: Uint8Array): readonly [value: unknown, rest: Uint8Array] {
  try {
    return decodeFirst(inThisRealm(bytes), DECODING);
  } catch {
    try {
      return decodeFirst(inThisRealm(bytes), { ...DECODING, tokenizer: new Wtf8Tokenizer(bytes) });
    } catch (cause) {
      throw malformedFrame(NOT_A_VALUE, { cause });
    }
  }
}
