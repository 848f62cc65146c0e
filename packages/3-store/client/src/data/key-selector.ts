import { badArgument, checkUnknownOptions, isBytes, record } from '@flotilla/errors/internal';
import { ALL_KEYS, type KeyRange, prefixRange, RANGE_END_OPEN } from '@flotilla/protocol/internal';
import { type BytesLike, copiedBytesOf, copyIfBytes } from './arguments.js';
import { KeyValuePair } from './key-value-pair.js';
import { SELECTORS } from './option-rules.js';

/** Selects one key, the range `[key, end)`, a prefix (empty for all keys), or all keys starting at a key. */
export type KeySelector =
  | BytesLike
  | { readonly key: BytesLike; readonly end?: BytesLike }
  | { readonly prefix: BytesLike }
  | { readonly from: BytesLike };

/** Copies the bytes of a selector, for a call that reads and checks it later. */
export function copiedSelector(selector: KeySelector): KeySelector {
  if (selector instanceof KeyValuePair) return copyIfBytes(selector.key);
  if (typeof selector !== 'object' || selector === null || isBytes(selector)) return copyIfBytes(selector);
  return Object.fromEntries(Object.entries(selector).map(([name, part]) => [name, copyIfBytes(part)])) as KeySelector;
}

/** The range that a selector means. @throws {FlotillaError} InvalidArgument */
export function rangeOf(selector: KeySelector): KeyRange {
  if (typeof selector === 'string' || isBytes(selector)) return { key: copiedBytesOf(selector, 'key'), end: undefined };
  const given = record('selector', selector) as Partial<Record<'key' | 'end' | 'prefix' | 'from', BytesLike>>;
  const form = (['prefix', 'from', 'key'] as const).find((name) => given[name] !== undefined);
  // A pair that was read selects its key.
  if (form !== undefined && !(selector instanceof KeyValuePair)) checkUnknownOptions(given, SELECTORS[form]);
  if (given.prefix !== undefined) return prefixRange(copiedBytesOf(given.prefix, 'prefix'));
  if (given.from !== undefined) {
    const key = copiedBytesOf(given.from, 'from');
    return key.length === 0 ? ALL_KEYS : { key, end: RANGE_END_OPEN };
  }
  if (given.key === undefined) {
    throw badArgument('selector', 'be a key, { key, end }, { prefix } or { from }', selector);
  }
  const end = given.end === undefined ? undefined : copiedBytesOf(given.end, 'end');
  if (end?.length === 0) throw badArgument('end', 'not be empty; leave it out for one key, or use from', given.end);
  return { key: copiedBytesOf(given.key, 'key'), end };
}
