import { utf8Encode } from '@flotilla/bytes/internal';
import type { Bytes } from './byte-forms.js';
import { type Fields, isObject, kindOf } from './value-kind.js';

/** A value up to this size is copied, compared and stored as a whole. */
export const SMALL_BYTES_MAX = 4_096;

const NOT_ASCII = /[\u0080-\uffff]/;
/** Up to this length, a loop over the characters is faster than the pattern. */
const SHORT_TEXT = 16;

/**
 * Containers that were once found too large, so that nothing counts them again: merely starting to list the keys of a
 * large object takes time in proportion to their number. It affects only speed.
 */
const LARGE = new WeakSet<object>();

/** Whether a part of a state is above `SMALL_BYTES_MAX`, or has been. */
export function isLarge(value: unknown): boolean {
  return sizeOf(value, SMALL_BYTES_MAX) > SMALL_BYTES_MAX;
}

/**
 * The bytes that a storable value takes when it is encoded, or slightly fewer: the head of each container counts as one
 * byte, so that the size of a container follows from the sizes of its entries.
 *
 * @param limit Counting stops above it
 */
export function sizeOf(value: unknown, limit: number = Infinity): number {
  if (!isObject(value)) return primitiveSize(value, limit);
  if (limit !== Infinity && LARGE.has(value)) return Infinity;
  const size = objectSize(value, limit);
  if (size > SMALL_BYTES_MAX) LARGE.add(value);
  return size;
}

/** The size of a value that is not a container. Each character counts as one byte, so that no text is read. */
export function leafSize(value: unknown): number {
  return isObject(value) ? objectSize(value, 0) : primitiveSize(value, 0);
}

function objectSize(value: object, limit: number): number {
  let size = 1;
  switch (kindOf(value)) {
    case 'object':
      for (const name of Object.keys(value)) {
        size += primitiveSize(name, limit) + sizeOf((value as Fields)[name], limit);
        if (size > limit) break;
      }
      return size;
    case 'map':
      for (const [key, item] of value as Map<unknown, unknown>) {
        size += sizeOf(key, limit) + sizeOf(item, limit);
        if (size > limit) break;
      }
      return size;
    case 'array':
    case 'set':
      for (const item of value as Iterable<unknown>) {
        size += sizeOf(item, limit);
        if (size > limit) break;
      }
      return size;
    case 'date':
      return size + primitiveSize((value as Date).getTime() / 1_000, limit);
    default:
      return size + (value as Bytes).byteLength;
  }
}

function isAscii(text: string): boolean {
  if (text.length > SHORT_TEXT) return !NOT_ASCII.test(text);
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) >= 0x80) return false;
  return true;
}

function primitiveSize(value: unknown, limit: number): number {
  if (typeof value === 'string') {
    return 1 + (value.length <= limit && !isAscii(value) ? utf8Encode(value).length : value.length);
  }
  if (typeof value === 'bigint') return 2 + (value.toString(16).length >> 1);
  if (typeof value !== 'number') return 1;
  if (!Number.isSafeInteger(value)) return Object.is(Math.fround(value), value) ? 3 : 9;
  const magnitude = value < 0 ? -1 - value : value;
  if (magnitude < 256) return magnitude < 24 ? 1 : 2;
  if (magnitude < 2 ** 16) return 3;
  return magnitude < 2 ** 32 ? 5 : 9;
}
