import { equals } from '@flotilla/bytes';
import {
  fromOneByteString,
  holdsPrefix,
  mailboxOf,
  RECEIPTS_FOLDER,
  REPLACED_SUFFIX,
  STATE_END,
  toOneByteString,
} from '@flotilla/protocol/internal';
import type { KvStore } from './kv-store.js';
import type { Version } from './version.js';

/** The revision since which an import holds an instance, if one does. @param head As in the store */
export function heldSince(store: KvStore, head: string): number | undefined {
  return newestHold(store, head)?.create;
}

/** An older one may be that of an importer that has died. */
function newestHold(store: KvStore, head: string): Version | undefined {
  // Each call of a machine asks, and many groups have no leases.
  if (store.leases.size === 0) return undefined;
  const prefix = holdsPrefix(head);
  let found: Version | undefined;
  for (const [key, { newest }] of store.ascending(prefix, 'live')) {
    if (!key.startsWith(prefix)) break;
    if (newest.create > (found?.create ?? 0)) found = newest;
  }
  return found;
}

/** The revision from which the parts of a replaced head are its own, if a client has replaced it. */
export function importedSince(store: KvStore, head: string): number | undefined {
  const found = store.latest(head + REPLACED_SUFFIX);
  return found && (Number(toOneByteString(found.value)) || found.mod);
}

/**
 * A client is about to put a head. Until its own parts have come, it may name those of the instance that it replaces.
 * Nothing else tells it from a head that a leader has written, so it gets a mark of the same revision.
 */
export function prepareForHead(store: KvStore, head: string, value: Uint8Array): void {
  const [former, since] = [store.latest(head), heldSince(store, head)];
  const [[next] = []] = store.ascending(`${head}/`, 'live');
  const hasParts = next !== undefined && next < head + STATE_END;
  if (hasParts && (former !== undefined || since !== undefined)) mark(store, head, since);
  if (former === undefined || !equals(former.value, value)) dropReceipts(store, head, since ?? Infinity);
}

/** A client is about to put a part. If its import has brought the head already, the part waits for no other. */
export function prepareForPart(store: KvStore, head: string): void {
  const hold = newestHold(store, head);
  if (hold === undefined) return;
  // A small head gets no hold of its own, so one that comes later says that it follows the head.
  if (hold.valueLength > 0 || (store.latest(head)?.mod ?? 0) > hold.create) mark(store, head, hold.create);
}

function mark(store: KvStore, head: string, since: number | undefined): void {
  store.put(head + REPLACED_SUFFIX, fromOneByteString(`${since ?? ''}`, 0), 0);
}

/** They tell which messages the former state has had. An imported message that met one would never run. */
function dropReceipts(store: KvStore, head: string, beforeRevision: number): void {
  const prefix = mailboxOf(head) + RECEIPTS_FOLDER;
  const found = [];
  for (const [key, { newest }] of store.ascending(prefix, 'live')) {
    if (!key.startsWith(prefix)) break;
    if (newest.mod < beforeRevision) found.push(key);
  }
  for (const key of found) store.delete(key);
}
