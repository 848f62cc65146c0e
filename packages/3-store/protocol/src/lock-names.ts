import { concat, utf8Encode } from '@flotilla/bytes/internal';
import { SHARDED_KEYSPACE, toOneByteString } from './keyspace.js';
import { RESERVED_PREFIX, reservedKindOf } from './reserved-keys.js';

/** A closing brace would end the hash tag, and the name. Both characters are percent-encoded. */
const ESCAPES: Readonly<Record<number, readonly number[]>> = { 0x25: [0x25, 0x32, 0x35], 0x7d: [0x25, 0x37, 0x44] };

/** The name of a lock or election as it stands in the keys of its queue, after `{lock/` or `{elect/`. */
export function escapedLockName(name: Uint8Array): Uint8Array {
  return Uint8Array.from([...name].flatMap((byte) => ESCAPES[byte] ?? byte));
}

/** The common start of the keys of all locks, or elections, whose names begin with a prefix. */
export function lockNamesPrefix(kind: 'lock' | 'elect', prefix: Uint8Array): Uint8Array {
  return concat([utf8Encode(RESERVED_PREFIX[kind]), escapedLockName(prefix)]);
}

/** The name of the lock or election in whose queue a key stands; undefined if the key is not a holder's or waiter's. */
export function lockNameOf(kind: 'lock' | 'elect', key: Uint8Array): Uint8Array | undefined {
  const text = toOneByteString(key);
  // Queues have the same keys in every keyspace.
  if (!text.startsWith(RESERVED_PREFIX[kind]) || reservedKindOf(SHARDED_KEYSPACE, text) !== 'lock') return undefined;
  const name = text
    .slice(RESERVED_PREFIX[kind].length, text.indexOf('}'))
    .replaceAll(/%(?:25|7D)/g, decodeURIComponent);
  return Uint8Array.from(name, (character) => character.charCodeAt(0));
}
