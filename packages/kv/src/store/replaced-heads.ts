import { REPLACED_SUFFIX, STATE_END } from '@flotilla/protocol/internal';
import type { KvStore } from './kv-store.js';

/**
 * A client is about to put a head. Until its own parts have come, it may name those of the instance that it replaces.
 * Nothing else tells it from a head that a leader has written, so it gets a mark of the same revision.
 */
export function markReplacedHead(store: KvStore, head: string): void {
  const [[next] = []] = store.ascending(`${head}/`, 'live');
  const hasParts = next !== undefined && next < head + STATE_END;
  if (hasParts && store.latest(head) !== undefined) store.put(head + REPLACED_SUFFIX, new Uint8Array(0), 0);
}
