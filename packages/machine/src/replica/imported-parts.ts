import type { KvStore } from '@flotilla/kv';
import { PART_PREFIX, partSuffix, replySuffix, saveIdOfPart } from '@flotilla/machine-format/internal';
import { REPLACED_SUFFIX } from '@flotilla/protocol/internal';
import { headIn } from '../instance/stored-instance.js';

/** A timer may change an instance whose import stalls. The import counts as ended this long after that (ms). */
const PATIENCE_MS = 3_600_000;

/**
 * Whether an import may have brought only some keys of an instance's state.
 *
 * @throws {FlotillaError} InvalidArgument if the head is damaged
 */
export function isBeingImported(store: KvStore, key: string, nowMs: number): boolean {
  const headRevision = store.latest(key)?.mod ?? 0;
  return awaitsParts(store, key, headRevision, nowMs) || awaitsHead(store, key, headRevision);
}

/** An import has replaced the head, and a part that it names is still the old one. */
function awaitsParts(store: KvStore, key: string, headRevision: number, nowMs: number): boolean {
  const replacedAt = store.latest(key + REPLACED_SUFFIX)?.mod;
  if (replacedAt === undefined) return false;
  const { saveId, parts, timeMs } = headIn(store, key);
  if (headRevision > replacedAt && Math.abs(nowMs - timeMs) >= PATIENCE_MS) return false;
  for (let part = 0; part < parts; part++)
    if ((store.latest(key + partSuffix(saveId, part))?.mod ?? 0) < replacedAt) return true;
  return false;
}

/** A part of another save is newer than the head, and no leader has staged it. What a delete leaves behind is older. */
function awaitsHead(store: KvStore, key: string, headRevision: number): boolean {
  const { saveId: named } = headIn(store, key);
  const prefix = key + PART_PREFIX;
  for (const [part, { newest }] of store.ascending(prefix, 'live')) {
    if (!part.startsWith(prefix)) break;
    if (newest.mod <= headRevision) continue;
    const saveId = saveIdOfPart(part.slice(key.length));
    if (saveId !== named && store.latest(key + replySuffix(saveId, 0)) === undefined) return true;
  }
  return false;
}
