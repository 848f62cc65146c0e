import { KEY_BYTES } from '../store/key-index.js';
import type { KvStore } from '../store/kv-store.js';
import { VERSION_BYTES } from '../store/version.js';
import { vshardOfStoredKey } from './foreign-keys.js';

/** Keys that one step looks at. */
const STEP_KEYS = 2_048;

/**
 * The memory of the live keys by vShard, in steps that add up. The store may change between steps. History is left
 * out, since it ends by itself, and so are pinned keyspaces, which never leave.
 */
export function* vshardSizes(store: KvStore): Generator<ReadonlyMap<number, number>, void, undefined> {
  for (let low: string | undefined = ''; low !== undefined;) {
    const sizes = new Map<number, number>();
    const entries = store.ascending(low, 'live');
    let left = STEP_KEYS;
    low = undefined;
    for (const [key, { newest }] of entries) {
      if (left-- === 0) {
        low = key;
        break;
      }
      const vshard = newest.deleted ? undefined : vshardOfStoredKey(key);
      const bytes = KEY_BYTES + key.length + VERSION_BYTES + newest.valueLength;
      if (vshard !== undefined) sizes.set(vshard, (sizes.get(vshard) ?? 0) + bytes);
    }
    yield sizes;
  }
}
