// Values are CBOR (RFC 8949), with the registered tags for Map, Set, Date, bigint and typed arrays.
import { malformedFrame } from '@flotilla/errors/internal';
import { decode, encode, TAG_DATE_EPOCH } from 'cborg/extended';
import { checkStorable } from './storable.js';

const DECODING = { tags: { [TAG_DATE_EPOCH]: decodeDate } };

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
  return encode(value);
}

/** The value, which shares no memory with the bytes. @throws {FlotillaError} MalformedFrame */
export function decodeValue(bytes: Uint8Array): unknown {
  try {
    return decode(bytes, DECODING);
  } catch (cause) {
    throw malformedFrame('not a stored value', { cause });
  }
}
