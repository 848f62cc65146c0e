import type { KvStore } from '@flotilla/kv';
import { PART_PREFIX, replySuffix, saveIdOfPart } from '@flotilla/machine-format/internal';
import { headIn } from '../instance/stored-instance.js';

/**
 * Whether an instance has parts whose head an import may still bring: its present head is older and does not name them,
 * and no leader has staged them. A delete writes the head or removes all keys, so it comes after what it leaves behind.
 *
 * @throws {FlotillaError} InvalidArgument if the head is damaged
 */
export function awaitsImportedHead(store: KvStore, key: string): boolean {
  const { saveId: named } = headIn(store, key);
  const headRevision = store.latest(key)?.mod ?? 0;
  const prefix = key + PART_PREFIX;
  for (const [part, { newest }] of store.ascending(prefix, 'live')) {
    if (!part.startsWith(prefix)) break;
    if (newest.mod <= headRevision) continue;
    const saveId = saveIdOfPart(part.slice(key.length));
    if (saveId !== named && store.latest(key + replySuffix(saveId, 0)) === undefined) return true;
  }
  return false;
}
