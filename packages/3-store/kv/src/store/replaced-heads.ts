import { equals } from '@flotilla/bytes';
import {
  EFFECTS_FOLDER,
  fromOneByteString,
  holdsPrefix,
  mailboxOf,
  RECEIPTS_FOLDER,
  IMPORTED_SUFFIX,
  STATE_END,
  toOneByteString,
} from '@flotilla/protocol/internal';
import type { KvStore } from './kv-store.js';
import type { Version } from './version.js';

/** In a mark, no part counts as imported until a head has come. */
const AWAITS_HEAD = Number.MAX_SAFE_INTEGER;

/** The revision since which an import holds an instance, if one does. @param head As in the store */
export function heldSince(store: KvStore, head: string): number | undefined {
  return newestHold(store, head)?.create;
}

/** An older one may be that of an importer that has died. One with a value is for lines that follow a small head. */
function newestHold(store: KvStore, head: string): Version | undefined {
  // Each call of a machine asks, and many groups have no leases.
  if (store.leases.size === 0) return undefined;
  const prefix = holdsPrefix(head);
  if (!hasKeyIn(store, prefix)) return undefined;
  let found: Version | undefined;
  for (const [key, { newest }] of store.ascending(prefix, 'live')) {
    if (!key.startsWith(prefix)) break;
    if (newest.create > (found?.create ?? 0)) found = newest;
  }
  return found;
}

/** The revision from which the parts of a replaced head are its own, if a client has replaced it. */
export function importedSince(store: KvStore, head: string): number | undefined {
  const found = store.latest(head + IMPORTED_SUFFIX);
  return found && (Number(toOneByteString(found.value)) || found.mod);
}

/**
 * A client is about to put a head. Until its own parts have come, it may name those of the instance that it replaces.
 * Nothing else tells it from a head that a leader has written, so it gets a mark of the same revision. That also tells
 * running effects that they have read another state.
 */
export function prepareForHead(store: KvStore, head: string, value: Uint8Array): void {
  const [mailbox, former] = [mailboxOf(head), store.latest(head)];
  if (former === undefined && !hasKeyIn(store, `${mailbox}/`)) return;
  const hold = newestHold(store, head);
  const since = hold?.create;
  const isOther = former === undefined || !equals(former.value, value);
  const replacesParts = former !== undefined && store.hasKeyWithin(`${head}/`, head + STATE_END);
  if (hold?.valueLength === 0 || replacesParts || (isOther && hasKeyIn(store, mailbox + EFFECTS_FOLDER)))
    mark(store, head, since);
  if (isOther) dropReceipts(store, mailbox + RECEIPTS_FOLDER, since ?? Infinity);
}

/** A client is about to put a part. The mark says whether its import has brought the head already. */
export function prepareForPart(store: KvStore, head: string, part: string): void {
  const [hold, since] = [newestHold(store, head), importedSince(store, head)];
  if (hold !== undefined && (hold.valueLength > 0 || since === hold.create)) return mark(store, head, hold.create);
  const former = store.latest(part);
  if (former !== undefined && (since === undefined || (hold !== undefined && former.mod >= since)))
    mark(store, head, AWAITS_HEAD);
}

function mark(store: KvStore, head: string, since: number | undefined): void {
  store.put(head + IMPORTED_SUFFIX, fromOneByteString(`${since ?? ''}`), 0);
}

/** They tell which messages the former state has had. An imported message that met one would never run. */
function dropReceipts(store: KvStore, prefix: string, beforeRevision: number): void {
  if (!hasKeyIn(store, prefix)) return;
  const found = [];
  for (const [key, { newest }] of store.ascending(prefix, 'live')) {
    if (!key.startsWith(prefix)) break;
    if (newest.mod < beforeRevision) found.push(key);
  }
  for (const key of found) store.delete(key);
}

/** @param folder It ends with `/`, and `0` is the next character */
export function hasKeyIn(store: KvStore, folder: string): boolean {
  return store.hasKeyWithin(folder, `${folder.slice(0, -1)}0`);
}
