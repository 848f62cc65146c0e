import type { KvStore } from '@flotilla/kv';
import { PART_PREFIX, partSuffix, replySuffix, saveIdOfPart } from '@flotilla/machine-format/internal';
import { REPLACED_SUFFIX } from '@flotilla/protocol/internal';
import { headIn } from '../instance/stored-instance.js';

/**
 * Whether an import may have brought only some keys of an instance's state.
 *
 * @throws {FlotillaError} InvalidArgument if the head is damaged
 */
export function isBeingImported(store: KvStore, key: string): boolean {
  const headRevision = store.latest(key)?.mod ?? 0;
  return awaitsParts(store, key, headRevision) || awaitsHead(store, key, headRevision);
}

/** An import has replaced the head, and a part that it names is still the old one. */
function awaitsParts(store: KvStore, key: string, headRevision: number): boolean {
  if (store.latest(key + REPLACED_SUFFIX)?.mod !== headRevision) return false;
  const { saveId, parts } = headIn(store, key);
  for (let part = 0; part < parts; part++)
    if ((store.latest(key + partSuffix(saveId, part))?.mod ?? 0) < headRevision) return true;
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
