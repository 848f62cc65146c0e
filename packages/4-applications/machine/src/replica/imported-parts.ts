import type { KvStore } from '@flotilla/kv';
import { heldSince, importedSince } from '@flotilla/kv/internal';
import { type Head, PART_PREFIX, partSuffix, replySuffix, saveIdOfPart } from '@flotilla/machine-format/internal';
import { IMPORTED_SUFFIX } from '@flotilla/protocol/internal';
import { heldByImport, isHeld } from '../instance/import-hold.js';
import { headIn } from '../instance/stored-instance.js';

/** A timer may change an instance whose import stalls. The import counts as ended this long after that (ms). */
const PATIENCE_MS = 3_600_000;

/**
 * Whether an import may have brought only some keys of an instance's state.
 *
 * @throws {FlotillaError} InvalidArgument if the head is damaged
 */
export function isBeingImported(store: KvStore, key: string, nowMs: number): boolean {
  const head = headIn(store, key);
  return awaitsParts(store, key, head, nowMs) || awaitsHead(store, key, head);
}

/**
 * Makes a call wait while an import holds its instance, and has not brought all keys of the state.
 *
 * @throws {FlotillaError} NotReady, or InvalidArgument if the head is damaged
 */
export function requireWholeState(store: KvStore, key: string): void {
  if (!isHeld(store, key)) return;
  const head = headIn(store, key);
  if (lacksPart(store, key, head, importedSince(store, key) ?? 1) || awaitsHead(store, key, head)) throw heldByImport();
}

/** Whether an import holds an instance, and has brought its head. */
export function isHeadImported(store: KvStore, key: string): boolean {
  return revisionOf(store, key) > (heldSince(store, key) ?? Infinity);
}

/** An import has replaced the head, and a part that it names is still the old one. */
function awaitsParts(store: KvStore, key: string, head: Head, nowMs: number): boolean {
  const since = importedSince(store, key);
  if (since === undefined) return false;
  const hasChanged = revisionOf(store, key) > revisionOf(store, key + IMPORTED_SUFFIX);
  if (hasChanged && Math.abs(nowMs - head.timeMs) >= PATIENCE_MS) return false;
  return lacksPart(store, key, head, since);
}

function lacksPart(store: KvStore, key: string, { saveId, parts }: Head, sinceRevision: number): boolean {
  for (let part = 0; part < parts; part++)
    if (revisionOf(store, key + partSuffix(saveId, part)) < sinceRevision) return true;
  return false;
}

/**
 * A part is newer than the head, although no leader has staged it and it did not come with that head. What a delete
 * leaves behind is older.
 */
function awaitsHead(store: KvStore, key: string, head: Head): boolean {
  const knownRevision = Math.max(revisionOf(store, key), revisionOf(store, key + IMPORTED_SUFFIX));
  const mayFollow = !isHeld(store, key) || isHeadImported(store, key);
  const prefix = key + PART_PREFIX;
  for (const [part, { newest }] of store.ascending(prefix, 'live')) {
    if (!part.startsWith(prefix)) break;
    if (newest.mod <= knownRevision) continue;
    const saveId = saveIdOfPart(part.slice(key.length));
    if (saveId === head.saveId ? !mayFollow : revisionOf(store, key + replySuffix(saveId, 0)) === 0) return true;
  }
  return false;
}

/** That of a key's last change; 0 if it is missing. */
function revisionOf(store: KvStore, key: string): number {
  return store.latest(key)?.mod ?? 0;
}
