import { concat } from '@flotilla/bytes';
import type { KvStore } from '@flotilla/kv';
import { deleteWithEntries, replaceEntries, unmarkIfRemoved } from '@flotilla/kv/internal';
import {
  decodeHead,
  encodeReply,
  END_SUFFIX,
  type Head,
  intactHead,
  keyWithSuffix,
  MAILBOX,
  NO_HEAD,
  REPLY_PREFIX,
  SAVE_DELETES_UNTIL,
  STALE_REPLY,
  staleRun,
  TIMER_PREFIX,
} from '@flotilla/machine-format/internal';
import { ENTRIES_SUFFIX } from '@flotilla/protocol/internal';
import type { ChangeEntry } from './change-entry.js';
import { heldByImport, isHeld } from './import-hold.js';

/** The head of the instance with this key of the store. @throws {FlotillaError} InvalidArgument if it is damaged */
export function headIn(store: KvStore, key: string): Head {
  const stored = store.latest(key);
  return stored === undefined ? NO_HEAD : intactHead(stored.value, stored.mod);
}

/** Like `headIn`, while an entry is applied. Sessions store its error, so all releases must throw the same one. */
export function headForEntry(store: KvStore, key: string): Head {
  const stored = store.latest(key);
  return stored === undefined ? NO_HEAD : decodeHead(stored.value, stored.mod);
}

/** The suffixes of an instance's first keys, from its timers on. After a removal in steps, they are left over. */
export function suffixesFromTimers(store: KvStore, key: string, countMax: number): string[] {
  const suffixes = [];
  for (const [each] of store.ascending(key + TIMER_PREFIX, 'live')) {
    if (each >= key + END_SUFFIX || suffixes.length === countMax) break;
    suffixes.push(each.slice(key.length));
  }
  return suffixes;
}

/**
 * Applies an entry on a replica, and returns its reply. The caller commits the writes.
 *
 * @throws {FlotillaError} `staleRun` if it was computed from another state, unless the entry `repliesIfStale`.
 * NotReady if it yields to an import
 */
export function applyEntry(store: KvStore, key: string, entry: ChangeEntry): Uint8Array {
  if (entry.yieldsToImport && isHeld(store, key)) throw heldByImport();
  if (headForEntry(store, key).id !== entry.baseId || lacksKeysFor(store, key, entry)) {
    if (entry.repliesIfStale) return encodeReply(STALE_REPLY);
    throw staleRun();
  }
  const reply = entry.staged.length === 0 ? entry.reply : takeReply(store, key, entry);
  writeKeys(store, key, entry);
  return reply;
}

export function lacksKeysFor(store: KvStore, key: string, { staged, deletes }: ChangeEntry): boolean {
  const isMissing = (suffix: string): boolean => store.latest(keyWithSuffix(key, suffix)) === undefined;
  return staged.some(isMissing) || deletes.some(isMissing);
}

export function writeKeys(store: KvStore, key: string, entry: ChangeEntry): void {
  for (const suffix of entry.deletes) deleteWithEntries(store, keyWithSuffix(key, suffix));
  if (entry.removesInstance) deleteKeys(store, key, key + END_SUFFIX);
  if (entry.keepOnly !== undefined) deleteKeys(store, `${key}/`, key + SAVE_DELETES_UNTIL, key + entry.keepOnly);
  for (const [at, { suffix, value }] of entry.puts.entries()) {
    const isQueued = suffix.startsWith(MAILBOX) && suffix.endsWith('/');
    if (suffix === ENTRIES_SUFFIX) replaceEntries(store, key, value);
    else store.put(keyWithSuffix(key, isQueued ? suffix + positionOf(store.revision, at) : suffix), value, 0);
  }
  if (entry.removesInstance || entry.deletes.length > 0) unmarkIfRemoved(store, key);
}

/** Sorts by the order of the log. Revisions rise through removals, splits and restores, so it never repeats. */
function positionOf(revision: number, put: number): string {
  return `${revision.toString(36).padStart(11, '0')}-${put.toString(36).padStart(4, '0')}`;
}

/** Takes the staged parts of a long reply out of the store. */
function takeReply(store: KvStore, key: string, { staged, reply }: ChangeEntry): Uint8Array {
  const replyKeys = staged.filter((suffix) => suffix.startsWith(REPLY_PREFIX)).map((suffix) => key + suffix);
  const whole = concat([...replyKeys.map((each) => store.latest(each)?.value as Uint8Array), reply]);
  for (const each of replyKeys) store.delete(each);
  return whole;
}

export function deleteKeys(store: KvStore, low: string, high: string, keptPrefix?: string): void {
  const found = [];
  for (const [key] of store.ascending(low, 'live')) {
    if (key >= high) break;
    if (keptPrefix === undefined || !key.startsWith(keptPrefix)) found.push(key);
  }
  for (const key of found) deleteWithEntries(store, key);
}
