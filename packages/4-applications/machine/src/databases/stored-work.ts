// The timers and the mailbox of a tenant are keys of its store, exactly as those of an instance.
import type { KvStore } from '@flotilla/kv';
import {
  decodeHead,
  END_SUFFIX,
  FAILED_PREFIX,
  type Head,
  intactOutboxItem,
  keyWithSuffix,
  NO_HEAD,
  TENANT_HEAD_FORMAT,
  WORK_SUFFIX,
} from '@flotilla/machine-format/internal';
import { type ChangeEntry, decodeEntry, emptyEntry, encodeEntry } from '../instance/change-entry.js';
import { deleteKeys, lacksKeysFor, writeKeys } from '../instance/stored-instance.js';

/**
 * That of a tenant which has stored none. Its id need not tell a tenant from an earlier one with its key, since each of
 * its entries also names the version of its file.
 */
export const FIRST_HEAD: Head = /* @__PURE__ */ (() => ({ ...NO_HEAD, id: 1, version: 1 }))();

export function isTenantAt(store: KvStore, key: string): boolean {
  return store.latest(key)?.value[0] === TENANT_HEAD_FORMAT;
}

/** It does not look whether the tenant exists. */
export function workHeadIn(store: KvStore, key: string): Head {
  const stored = store.latest(key + WORK_SUFFIX);
  return stored === undefined ? FIRST_HEAD : decodeHead(stored.value, stored.mod);
}

/** What follows the prefix in each suffix of a tenant's keys that has it. */
export function endsOfKeys(store: KvStore, stored: string, prefix: string): string[] {
  const [first, ends] = [keyWithSuffix(stored, prefix), [] as string[]];
  for (const [key] of store.ascending(first, 'live')) {
    if (!key.startsWith(first)) break;
    ends.push(key.slice(first.length));
  }
  return ends;
}

/** The ids of all timers that a tenant keeps as failed work, by their keys in the store. */
export function keptCommandsIn(store: KvStore, stored: string): ReadonlyMap<string, string> {
  const keys = endsOfKeys(store, stored, FAILED_PREFIX).map((end) => keyWithSuffix(stored, FAILED_PREFIX + end));
  return new Map(
    keys.flatMap((key) => {
      const item = intactOutboxItem(store.latest(key)?.value);
      return item?.isCommand === true ? [[key, item.id]] : [];
    }),
  );
}

/** The part of a tenant's entry that changes its keys. The entry of its file decides about a removal. */
export function encodeWork(entry: ChangeEntry): Uint8Array {
  const puts = entry.puts.map((put) => (put.suffix === '' ? { ...put, suffix: WORK_SUFFIX } : put));
  return encodeEntry({ ...entry, baseId: entry.baseId || FIRST_HEAD.id, removesInstance: false, puts });
}

/**
 * Returns the function that writes those keys, without a commit. Undefined if they were computed from another state.
 *
 * @throws {FlotillaError} MalformedFrame
 */
export function writerOfWork(store: KvStore, key: string, work: Uint8Array): (() => void) | undefined {
  const entry = decodeEntry(work);
  const isStale = workHeadIn(store, key).id !== entry.baseId || lacksKeysFor(store, key, entry);
  return isStale ? undefined : () => (entry.removesInstance ? replaceKeys : writeKeys)(store, key, entry);
}

/** Each staged key has further keys to write. See `restoredWork`. */
function replaceKeys(store: KvStore, key: string, entry: ChangeEntry): void {
  const staged = entry.staged.map((suffix) => decodeEntry(store.latest(key + suffix)?.value.slice() as Uint8Array));
  deleteWork(store, key);
  for (const kept of keptCommandsIn(store, key).keys()) store.delete(kept);
  for (const { puts } of [...staged, entry]) writeKeys(store, key, { ...emptyEntry(0), puts });
}

/** Deletes the timers of a tenant that is removed, and all its other keys but its record and its mailbox. */
export function deleteWork(store: KvStore, key: string): void {
  deleteKeys(store, `${key}/`, key + END_SUFFIX);
}
