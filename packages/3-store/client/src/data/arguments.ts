import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import type { Rule } from '@flotilla/errors';
import { badArgument, DURATION, invalidArgument, isBytes, type Rules, SIGNAL } from '@flotilla/errors/internal';
import { isKeyspace, KEY_TTL_MS_MAX, KEYSPACE_IDS } from '@flotilla/protocol/internal';

/** A key or a value: bytes, or text that is taken as UTF-8. */
export type BytesLike = string | Uint8Array;

export const KEYSPACE: Rule = {
  must: `be ${KEYSPACE_IDS} (for a name, call client.keyspace(name))`,
  holds: (value) => isKeyspace(value as number),
  isChoice: true,
};

export const TIME_TO_LIVE: Rule = {
  must: `be a number of ms above 0 and up to ${KEY_TTL_MS_MAX} (ten years), or Infinity`,
  holds: (value) => typeof value === 'number' && value > 0 && (value <= KEY_TTL_MS_MAX || value === Infinity),
};

/** Options that every call takes. */
export const CALL_RULES: Rules = { signal: SIGNAL, timeoutMs: DURATION };
/** Options that every call on keys takes. */
export const KEY_CALL_RULES: Rules = { ...CALL_RULES, keyspace: KEYSPACE };

/** The bytes of a key or value. @throws {FlotillaError} InvalidArgument */
export function bytesOf(value: BytesLike, argument: string): Uint8Array {
  if (typeof value === 'string') {
    // UTF-8 has no half of a surrogate pair: all of them would become the same character.
    if (value.isWellFormed()) return utf8Encode(value);
    throw badArgument(argument, 'be well-formed text: half of a surrogate pair cannot be stored', value);
  }
  if (isBytes(value)) return value;
  const advice =
    argument === 'value' && value !== undefined
      ? ' (use JSON.stringify for other values, or client.json() for put and get)'
      : '';
  throw badArgument(argument, `be a string or a Uint8Array${advice}`, value);
}

/** Like `bytesOf`, for bytes that are used after the call has returned: its caller may then reuse the array. */
export function copiedBytesOf(value: BytesLike, argument: string): Uint8Array {
  const bytes = bytesOf(value, argument);
  return bytes === value ? new Uint8Array(bytes) : bytes;
}

/** Copies an argument if it is bytes, for a call that reads and checks it later. */
export function copyIfBytes<T>(value: T): T | Uint8Array {
  return isBytes(value) ? new Uint8Array(value) : value;
}

/** A number as the store reads it: decimal text. @throws {FlotillaError} InvalidArgument */
export function decimalOf(value: number | bigint, argument: string): Uint8Array {
  if (typeof value !== 'bigint' && !Number.isFinite(value)) {
    throw badArgument(argument, 'be a finite number or a bigint', value);
  }
  if (typeof value === 'number' && hasLostDigits(value)) {
    throw invalidArgument(argument, `${value} is too large for a number to hold exactly; use a bigint`);
  }
  return utf8Encode(String(value));
}

/** Beyond 2^53 a number stands for many integers. Only a round one, such as 1e18, shows which was meant. */
function hasLostDigits(value: number): boolean {
  return Math.abs(value) > Number.MAX_SAFE_INTEGER && Number(value.toPrecision(15)) !== value;
}

/**
 * Bytes as text. If they are not UTF-8, each byte above 127 becomes the lone surrogate U+DC00 + byte. No valid text has
 * those, so different bytes always give different strings.
 */
export function losslessText(bytes: Uint8Array): string {
  try {
    return utf8Decode(bytes);
  } catch {
    return Array.from(bytes, (byte) => String.fromCharCode(byte < 0x80 ? byte : 0xdc00 + byte)).join('');
  }
}
