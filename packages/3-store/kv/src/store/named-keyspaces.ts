import { FlotillaError } from '@flotilla/errors';
import type { CommandAnswer } from '@flotilla/protocol';
import { DIRECTORY_KEYSPACE, isNamedKeyspace, keyspacePrefix, keyspacePrefixLength } from '@flotilla/protocol/internal';
import { endLeasesOf } from '../lease/lease-commands.js';
import type { KvStore } from './kv-store.js';
import type { Version } from './version.js';

/*
 * A named keyspace can be used while its empty key exists, which no command or range can name. Clients cache the id of
 * a name, and this keeps them from writing to one that another client has dropped.
 */

/** Keys that one step of a drop deletes. Other requests run between steps. */
const DROP_STEP_KEYS = 2_000;
const EMPTY = new Uint8Array(0);

export function createKeyspace(store: KvStore, keyspace: number): CommandAnswer {
  const marker = keyspacePrefix(keyspace);
  const created = store.latest(marker) === undefined;
  if (created) store.put(marker, EMPTY, 0);
  return { revision: store.commit(), answer: { kind: 'keyspaceCreate', created } };
}

/** One step of a drop. The first one makes the keyspace unusable. */
export function dropKeyspace(store: KvStore, keyspace: number): CommandAnswer {
  const marker = keyspacePrefix(keyspace);
  const leased = store.delete(marker) === undefined ? 0 : endLeasesOf(store, keyspace);
  const keys: string[] = [];
  for (const [key, { newest }] of store.ascending(marker, 'live')) {
    if (!key.startsWith(marker) || (!newest.deleted && keys.push(key) === DROP_STEP_KEYS)) break;
  }
  for (const key of keys) store.delete(key);
  const [deleted, more] = [leased + keys.length, keys.length === DROP_STEP_KEYS];
  return { revision: store.commit(), answer: { kind: 'keyspaceDrop', deleted, more } };
}

/** Whether this write is the start of a drop. */
export function dropsKeyspace({ deleted, key }: Version): boolean {
  return deleted && key.length === keyspacePrefixLength(key);
}

/** Why a keyspace cannot be used; undefined if it can. */
export function keyspaceRefusal(store: KvStore, keyspace: number): FlotillaError<'KeyspaceDropped'> | undefined {
  if (!isNamedKeyspace(keyspace) || keyspace === DIRECTORY_KEYSPACE) return undefined;
  return store.latest(keyspacePrefix(keyspace)) === undefined ? keyspaceDropped(keyspace) : undefined;
}

export function keyspaceDropped(keyspace: number): FlotillaError<'KeyspaceDropped'> {
  return new FlotillaError('KeyspaceDropped', {
    message: `the named keyspace with the id ${keyspace} was dropped; nothing was done`,
    details: { keyspace },
  });
}
