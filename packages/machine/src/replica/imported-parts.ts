import type { KvStore } from '@flotilla/kv';
import { PART_PREFIX, replySuffix, saveIdOfPart } from '@flotilla/machine-format/internal';
import { headIn } from '../instance/stored-instance.js';

/**
 * Whether an import may still need the parts of an instance as they are. That is so if one is newer than the head, and
 *
 * - the head does not name it, and no leader has staged it: its own head may still come. What a delete leaves behind is
 *   older than the head;
 * - or the head names it, and it was written after `quietRevision`: the other parts may still be the old ones.
 *
 * @throws {FlotillaError} InvalidArgument if the head is damaged
 */
export function isBeingImported(store: KvStore, key: string, quietRevision: number): boolean {
  const { saveId: named } = headIn(store, key);
  const headRevision = store.latest(key)?.mod ?? 0;
  const prefix = key + PART_PREFIX;
  for (const [part, { newest }] of store.ascending(prefix, 'live')) {
    if (!part.startsWith(prefix)) break;
    if (newest.mod <= headRevision) continue;
    const saveId = saveIdOfPart(part.slice(key.length));
    if (saveId === named ? newest.mod > quietRevision : store.latest(key + replySuffix(saveId, 0)) === undefined)
      return true;
  }
  return false;
}
