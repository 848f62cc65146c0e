import {
  type Command,
  deleteRangeOperation,
  keyspacePrefix,
  putOperation,
  toOneByteString,
  upkeepKeyspace,
} from '@flotilla/protocol/internal';
import type { KvStore } from './kv-store.js';
import type { Version } from './version.js';

/**
 * Two revisions that leave nothing behind but history. The last revision cannot be compacted until there is a later
 * one.
 */
export function ownRevisions(
  group: number,
  key: Uint8Array = Uint8Array.of(0),
  value: Uint8Array = new Uint8Array(0),
): Command[] {
  const keyspace = upkeepKeyspace(group);
  return [
    { keyspace, operation: putOperation(key, value) },
    { keyspace, operation: deleteRangeOperation({ key, end: undefined }) },
  ];
}

/** The newest version of such a key that the history has, which is usually its delete. */
export function lastOwnVersion(store: KvStore, group: number, key: Uint8Array): Version | undefined {
  const wanted = keyspacePrefix(upkeepKeyspace(group)) + toOneByteString(key);
  for (const [found, { newest }] of store.ascending(wanted, 'all')) return found === wanted ? newest : undefined;
  return undefined;
}

/** The value of the first key with a prefix in the upkeep keyspace of a group. */
export function upkeepValue(store: KvStore, group: number, prefix: string): Uint8Array | undefined {
  const wanted = keyspacePrefix(upkeepKeyspace(group)) + prefix;
  for (const [found, { newest }] of store.ascending(wanted, 'live'))
    return found.startsWith(wanted) && !newest.deleted ? newest.value : undefined;
  return undefined;
}
