// The values of an index, as text whose UTF-8 bytes sort as the values do. It has no braces, so it can stand before the
// hash tag of a key.
import { badArgument, checkSizeSoFar } from '@flotilla/errors/internal';
import { KEY_BYTES_MAX } from './limits.js';

/** One part of an index's value. A Date counts as its ISO text, a bigint as its number, and undefined as null. */
export type IndexPart = string | number | bigint | boolean | Date | null | undefined;

/** A value of an index: one part, or several that sort in their order. */
export type IndexValue = IndexPart | readonly [IndexPart] | readonly IndexPart[];

/** Which entries of an index a search finds. Without any of these, it finds all. */
export interface IndexBounds {
  readonly equals?: IndexValue;
  readonly prefix?: string | undefined;
  readonly from?: IndexPart;
  readonly to?: IndexPart;
}

/** Ends a text, and a whole value. It sorts before all else, so what is shorter comes first. */
export const END = ' ';
/** Sorts after each letter that begins a part. */
const AFTER_PARTS = '~';
/** The characters up to `!`; `{`, `|` and `}`; and half of a surrogate pair, which then sorts after `}`. */
const ESCAPED = /[\0-!{-}\p{Surrogate}]/gu;
const PART = 'be text, a number, a Date, true, false or null';

const BITS = /* @__PURE__ */ new DataView(/* @__PURE__ */ new ArrayBuffer(8));

/**
 * The parts of a value, without its end.
 *
 * @param bytesMax An array is refused as soon as its text is longer
 * @throws {FlotillaError} InvalidArgument, LimitExceeded
 */
export function encodeParts(argument: string, value: unknown, bytesMax: number = KEY_BYTES_MAX): string {
  if (!Array.isArray(value)) return encodePart(argument, value);
  let text = '';
  for (const part of value) {
    text += encodePart(argument, part);
    checkSizeSoFar(argument, text.length, bytesMax);
  }
  return text;
}

/** A letter for the type, and the content. */
function encodePart(argument: string, part: unknown): string {
  if (typeof part === 'string') return startOfText(part) + END;
  if (typeof part === 'number' && !Number.isNaN(part)) return `d${sortableBits(part)}`;
  if (typeof part === 'boolean') return part ? 'b1' : 'b0';
  if (part === null || part === undefined) return 'a';
  if (typeof part === 'bigint') {
    if (!Number.isSafeInteger(Number(part))) throw badArgument(argument, 'have no bigint beyond 2^53', part);
    return encodePart(argument, Number(part));
  }
  // Other years have a sign, and would not sort.
  const iso: unknown = Object.prototype.toString.call(part) === '[object Date]' && (part as Date).toJSON();
  if (typeof iso === 'string' && /^\d/.test(iso)) return encodePart(argument, iso);
  throw badArgument(argument, PART, part);
}

function startOfText(text: string): string {
  return `t${text.replace(ESCAPED, escaped)}`;
}

function escaped(character: string): string {
  const code = character.charCodeAt(0);
  if (character > '}') return `|3${code.toString(16)}`;
  return character < '{' ? `!${String.fromCharCode(0x40 + code)}` : `|${code - 0x7b}`;
}

/** The bits of IEEE 754 sort as the numbers do, once those of a negative number and the sign of others are flipped. */
function sortableBits(number: number): string {
  BITS.setFloat64(0, number === 0 ? 0 : number);
  const [high, low] = [BITS.getUint32(0), BITS.getUint32(4)];
  return number < 0 ? hex(~high) + hex(~low) : hex(high | 0x8000_0000) + hex(low);
}

function hex(bits: number): string {
  return (bits >>> 0).toString(16).padStart(8, '0');
}

/**
 * The encoded values that a search finds: those that begin with a prefix, or those from `low` to before `high`. A range
 * that is open at one side stays within the type of its bound, so that `to: 100` finds no null.
 *
 * @throws {FlotillaError} InvalidArgument, LimitExceeded
 */
export function encodeBounds(bounds: IndexBounds): { readonly low: string; readonly high?: string } {
  const { equals, prefix, from, to } = bounds;
  // A value that is undefined by accident must not find the entries of all customers.
  if ('equals' in bounds && [equals].flat().includes(undefined))
    throw badArgument('equals', `${PART}, or an array of these`, equals);
  const start = equals === undefined ? '' : encodeParts('equals', equals);
  if (prefix !== undefined) {
    if (typeof prefix !== 'string') throw badArgument('prefix', 'be text; give whole parts as equals', prefix);
    if (from !== undefined || to !== undefined) throw badArgument('prefix', 'be left out beside from and to', prefix);
    return { low: start + startOfText(prefix) };
  }
  if (from === undefined && to === undefined) return { low: start, high: start + AFTER_PARTS };
  const low = from === undefined ? undefined : encodePart('from', from);
  const high = to === undefined ? undefined : encodePart('to', to);
  const type = (low ?? high ?? '').charCodeAt(0);
  if (high !== undefined && high.charCodeAt(0) !== type) throw badArgument('to', 'have the type of from', to);
  return { low: start + (low ?? String.fromCharCode(type)), high: start + (high ?? String.fromCharCode(type + 1)) };
}
