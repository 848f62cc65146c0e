import { keyspaceOfKey, keyspacePrefix, namedKeyspace } from '@flotilla/protocol/internal';
import { liveBytesOf } from '../store/key-index.js';
import type { KvStore } from '../store/kv-store.js';
import { vshardOfStoredKey } from './foreign-keys.js';

/** Keys that one step looks at. */
const STEP_KEYS = 2_048;

/** The live keys of a vShard or a keyspace, and their memory in bytes. */
interface Size {
  keys: number;
  bytes: number;
}

type Steps = Generator<ReadonlyMap<number, Size>, void, undefined>;

/**
 * The live keys by vShard, in steps that add up. The store may change between steps. History is left out, since it ends
 * by itself.
 */
export function vshardSizes(store: KvStore): Steps {
  return sizesOf(store, '', keyspacePrefix(1), vshardOfStoredKey);
}

/** The same by keyspace, for those that a split can take. */
export function keyspaceSizes(store: KvStore): Steps {
  return sizesOf(store, keyspacePrefix(namedKeyspace(0, 1)), undefined, keyspaceOfKey);
}

function* sizesOf(
  store: KvStore,
  first: string,
  end: string | undefined,
  ownerOf: (key: string) => number | undefined,
): Steps {
  for (let low: string | undefined = first; low !== undefined;) {
    const sizes = new Map<number, Size>();
    const entries = store.ascending(low, 'live');
    let left = STEP_KEYS;
    low = undefined;
    for (const [key, { newest }] of entries) {
      if (end !== undefined && key >= end) break;
      if (left-- === 0) {
        low = key;
        break;
      }
      const owner = newest.deleted ? undefined : ownerOf(key);
      if (owner === undefined) continue;
      const size = sizes.get(owner) ?? { keys: 0, bytes: 0 };
      size.keys++;
      size.bytes += liveBytesOf(newest);
      sizes.set(owner, size);
    }
    yield sizes;
  }
}
