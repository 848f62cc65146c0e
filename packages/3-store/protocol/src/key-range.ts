import { KEY_BYTES_MAX } from './limits.js';
/** Marks a range without an upper bound: a single zero byte, as in etcd. */
export const RANGE_END_OPEN: Uint8Array = new Uint8Array(1);

/** A key, or the keys in [key, end). `end` absent: the key alone; {@link RANGE_END_OPEN}: from `key` on. */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly end: Uint8Array | undefined;
}

/** All keys of the keyspace. */
export const ALL_KEYS: KeyRange = { key: /* @__PURE__ */ new Uint8Array(1), end: RANGE_END_OPEN };

/** Whether `end` means that the range has no end. */
export function isOpenEnd(end: Uint8Array): boolean {
  return end.length === 1 && end[0] === 0;
}

/**
 * The first key after all keys that begin with `prefix`, so that [prefix, prefixEnd(prefix)) covers the prefix. Open if
 * all bytes of the prefix are 255.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  for (let at = prefix.length - 1; at >= 0; at--) {
    const byte = prefix[at] as number;
    if (byte < 0xff) {
      const end = prefix.slice(0, at + 1);
      end[at] = byte + 1;
      return end;
    }
  }
  return RANGE_END_OPEN;
}

/** The range of all keys that begin with `prefix`; the empty prefix means all keys. */
export function prefixRange(prefix: Uint8Array): KeyRange {
  return prefix.length === 0 ? ALL_KEYS : { key: prefix, end: prefixEnd(prefix) };
}

const SHOWN_BYTES_MAX = 100;

/** The start of a key as text, for an error message. */
export function shownKey(key: Uint8Array): string {
  return new TextDecoder().decode(key.subarray(0, SHOWN_BYTES_MAX));
}

/** The next possible key. One of maximum length cannot be extended, so that is the key after its prefix. */
export function keyAfter(key: Uint8Array): Uint8Array {
  return key.length < KEY_BYTES_MAX ? Uint8Array.of(...key, 0) : prefixEnd(key);
}

/** The rest of a range after a key. */
export function behind(range: KeyRange, key: Uint8Array, descending: boolean): KeyRange {
  if (descending) return { key: range.key, end: key };
  const next = keyAfter(key);
  // Nothing follows in a single-key range, so return an empty range.
  return { key: next, end: range.end ?? next };
}
