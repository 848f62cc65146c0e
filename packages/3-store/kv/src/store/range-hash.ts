import { crc32c } from '@flotilla/bytes';
import { type KeyRange, SHARDED_KEYSPACE } from '@flotilla/protocol/internal';
import { compositeRange } from './key-index.js';
import type { KvStore } from './kv-store.js';
import { versionAt } from './version.js';

/** The work of one step, in bytes of values. Each key counts as `KEY_COST` of them. */
const STEP_BYTES = 524_288;
const KEY_COST = 256;
const FNV_PRIME = 0x100_0193;

/**
 * A 32-bit hash of the keys and values in a range of keyspace 0, in short steps. The caller keeps the revision pinned.
 */
export function* hashRange(store: KvStore, range: KeyRange, revision: number): Generator<undefined, number, undefined> {
  const { low, high } = compositeRange(SHARDED_KEYSPACE, range);
  let hash = 0;
  // A write ends a walk, so each step begins a new one.
  for (let next: string | undefined = low; ; yield) {
    const walk = store.ascending(next, 'all');
    next = undefined;
    let work = 0;
    for (const [key, { newest }] of walk) {
      if (key >= high) break;
      if (work >= STEP_BYTES) {
        next = key;
        break;
      }
      const version = versionAt(newest, revision);
      work += KEY_COST + (version?.valueLength ?? 0);
      if (version !== undefined) hash = crc32c(version.value, withKey(hash, key));
    }
    if (next === undefined) return hash;
  }
}

/** FNV-1a, which needs no copy of the key as bytes. */
function withKey(hash: number, key: string): number {
  let mixed = hash;
  for (let at = 0; at < key.length; at++) mixed = Math.imul(mixed ^ key.charCodeAt(at), FNV_PRIME);
  return mixed >>> 0;
}
