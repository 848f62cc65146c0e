import { concat } from '@flotilla/bytes';
import type { KvStore } from '@flotilla/kv';
import {
  decodeHead,
  type Head,
  NO_HEAD,
  REPLY_PREFIX,
  staleRun,
  TIMER_PREFIX,
} from '@flotilla/machine-format/internal';
import type { ChangeEntry } from './change-entry.js';

/** The head of the instance with this key of the store. Throws as `decodeHead` does. */
export function headIn(store: KvStore, key: string): Head {
  const stored = store.latest(key);
  return stored === undefined ? NO_HEAD : decodeHead(stored.value, stored.mod);
}

/**
 * Applies an entry on a replica, and returns its reply. The caller commits the writes.
 *
 * @throws {FlotillaError} `staleRun` if it was computed from another state
 */
export function applyEntry(store: KvStore, key: string, entry: ChangeEntry): Uint8Array {
  if (headIn(store, key).id !== entry.baseId) throw staleRun();
  const reply = entry.staged.length === 0 ? entry.reply : takeStaged(store, key, entry);
  for (const suffix of entry.deletes) {
    if (store.latest(key + suffix) === undefined) throw staleRun();
    store.delete(key + suffix);
  }
  // The digit 0 follows the slash.
  if (entry.removesInstance) deleteKeys(store, key, `${key}0`);
  if (entry.keepOnly !== undefined) deleteKeys(store, `${key}/`, key + TIMER_PREFIX, key + entry.keepOnly);
  for (const { suffix, value } of entry.puts) store.put(key + suffix, value, 0);
  return reply;
}

/** Checks that the staged keys exist, and takes the reply's parts out of the store. */
function takeStaged(store: KvStore, key: string, { staged, reply }: ChangeEntry): Uint8Array {
  if (staged.some((suffix) => store.latest(key + suffix) === undefined)) throw staleRun();
  const replyKeys = staged.filter((suffix) => suffix.startsWith(REPLY_PREFIX)).map((suffix) => key + suffix);
  const whole = concat([...replyKeys.map((each) => store.latest(each)?.value as Uint8Array), reply]);
  for (const each of replyKeys) store.delete(each);
  return whole;
}

function deleteKeys(store: KvStore, low: string, high: string, keptPrefix?: string): void {
  const found = [];
  for (const [key] of store.ascending(low, 'live')) {
    if (key >= high) break;
    if (keptPrefix === undefined || !key.startsWith(keptPrefix)) found.push(key);
  }
  for (const key of found) store.delete(key);
}
