import {
  isReservedKeyspace,
  keyspaceOfKey,
  keyspacePrefixLength,
  RESERVED_PREFIX,
  reservedKindOf,
  SHARDED_KEYSPACE,
} from '@flotilla/protocol/internal';
import { liveBytesOf } from '../store/key-index.js';
import type { Version } from '../store/version.js';

/**
 * What may still grow at a full quota, because programs need it to free space. `locks`: the keys and leases of locks,
 * elections and permits. `records`: the reserved keyspaces, which hold the idempotency records of HTTP.
 */
export type Reserve = 'locks' | 'records';

/** All reserved keyspaces have a prefix of this length. Every write passes here, so most keys are ruled out quickly. */
const RESERVED_KEYSPACE_PREFIX_LENGTH = 7;
const FIRST_LOCK_BYTES = [RESERVED_PREFIX.lock, RESERVED_PREFIX.elect].map((prefix) => prefix.charCodeAt(0));

/** The reserve that a composite key draws on; undefined if it is ordinary data. */
export function reserveOf(key: string): Reserve | undefined {
  const start = keyspacePrefixLength(key);
  if (start === RESERVED_KEYSPACE_PREFIX_LENGTH && isReservedKeyspace(keyspaceOfKey(key))) return 'records';
  if (!key.startsWith(RESERVED_PREFIX.lock, start) && !key.startsWith(RESERVED_PREFIX.elect, start)) return undefined;
  return reservedKindOf(keyspaceOfKey(key), key.slice(start)) === undefined ? undefined : 'locks';
}

/** The bytes of a store's live keys in each reserve. Keys that left in a split count until this replica purges them. */
export class ReserveUse {
  locks: number = 0;
  records: number = 0;

  /** A restore has added a key. Most keys are ruled out by their first bytes, before a string is made of them. */
  loaded(version: Version): void {
    const { valueSource, keyStart } = version;
    const isOrdinary =
      valueSource[keyStart] === SHARDED_KEYSPACE && !FIRST_LOCK_BYTES.includes(valueSource[keyStart + 1] as number);
    if (!isOrdinary) this.replace(version.key, undefined, version);
  }

  /** The newest version of a key has changed. Undefined: the key has none. */
  replace(key: string, before: Version | undefined, after: Version | undefined): void {
    const reserve = reserveOf(key);
    if (reserve !== undefined) this[reserve] += liveBytesOf(after) - liveBytesOf(before);
  }
}
