// An instance is stored in keyspace 0, under keys that all begin with `_machine/{KEY}`. The braces are a hash tag, so
// the instance has the vShard of KEY and moves as a whole.
import { utf8Encode } from '@flotilla/bytes';
import { utf8Decode } from '@flotilla/bytes/internal';
import { badArgument } from '@flotilla/errors/internal';
import { prefixRange } from '@flotilla/kv/internal/protocol';
import type { KeyRange } from '@flotilla/kv/protocol';
import { checkSize } from '../values/size-limit.js';

const PREFIX = '_machine/';
/** The tag of the instance without a key. No escaped key looks like it. */
const NO_KEY = '%';
/** Escaped, such a key still fits into a key of the store. */
const KEY_BYTES_MAX = 1_024;

/** The keys of all instances. */
export const ALL_INSTANCES: KeyRange = /* @__PURE__ */ prefixRange(/* @__PURE__ */ utf8Encode(PREFIX));

/** The store's key for the head of an instance. @throws {FlotillaError} InvalidArgument, LimitExceeded */
export function headKeyOf(key: string | undefined): string {
  if (key === undefined) return `${PREFIX}{${NO_KEY}}`;
  if (typeof key !== 'string' || key === '' || !key.isWellFormed()) {
    throw badArgument('key', 'be a string that is not empty', key);
  }
  if (3 * key.length > KEY_BYTES_MAX) checkSize('the key of an instance', utf8Encode(key).length, KEY_BYTES_MAX);
  return `${PREFIX}{${key.replaceAll(/[%{}]/g, encodeURIComponent)}}`;
}

/** The user's key of the instance with this head. */
export function keyOfHead(head: Uint8Array): string | undefined {
  return keyOfText(utf8Decode(head));
}

function keyOfText(head: string): string | undefined {
  const tag = head.slice(PREFIX.length + 1, -1);
  if (!tag.includes('%')) return tag;
  return tag === NO_KEY ? undefined : decodeURIComponent(tag);
}

/** What follows the head's key in the key of a part of the saved state. */
export function partSuffix(part: number): string {
  return `/state/${part}`;
}

/** What follows the head's key in the key of a call since the state was saved. */
export function callSuffix(call: number): string {
  return `/call/${call}`;
}

/** Refuses a key that `headKeyOf` cannot have made. @throws {FlotillaError} InvalidArgument */
export function checkHeadKey(head: Uint8Array): void {
  try {
    const text = utf8Decode(head);
    if (headKeyOf(keyOfText(text)) === text) return;
  } catch {
    // It is not UTF-8, or badly escaped.
  }
  throw badArgument('key', 'be the key of an instance', head);
}
