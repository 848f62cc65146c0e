import { VSHARD_COUNT } from '@flotilla/routing';
import { type Runtime, turn } from '@flotilla/runtime';
import type { VshardReport } from '../protocol/admin.js';
import { keyspacePrefix, keyspacePrefixLength, SHARDED_KEYSPACE } from '../protocol/keyspace.js';
import { vshardOfStoredKey } from '../split/foreign-keys.js';
import type { KvGroups } from '../state-machine/kv-groups.js';
import type { KvStore } from '../store/kv-store.js';
import type { EndpointNode } from './endpoint-node.js';
import { groupNotFound } from './refusals.js';

/** Bytes of keys that are hashed in one turn, and what each key counts beside them: about a millisecond. */
const STEP_BYTES = 256 * 1_024;
const KEY_COST_BYTES = 128;

type Sizes = readonly { keys: number; bytes: number }[];

/**
 * Requests and sizes by vShard. Counting sizes with each write would slow all writes down, so the keys are walked in
 * steps, between which writes go on.
 *
 * @throws {FlotillaError} GroupNotFound
 */
export async function vshardReports(
  { node, groups, runtime }: { readonly node: EndpointNode; readonly groups: KvGroups; readonly runtime: Runtime },
  measured: readonly number[],
  signal: AbortSignal,
): Promise<VshardReport[]> {
  const requests = node.requestCounts?.() ?? [];
  const sizes = Array.from({ length: VSHARD_COUNT }, () => ({ keys: 0, bytes: 0 }));
  for (const group of new Set(measured)) {
    let next: string | undefined = keyspacePrefix(SHARDED_KEYSPACE);
    while (next !== undefined) {
      signal.throwIfAborted();
      const store = groups.machine(group)?.store;
      if (store === undefined) throw groupNotFound(group);
      next = measureSome(store, next, sizes);
      await turn(runtime);
    }
  }
  return sizes
    .map((size, vshard) => ({ vshard, requests: requests[vshard] ?? 0, ...size }))
    .filter((report) => report.requests > 0 || report.keys > 0);
}

/** Adds one step of keys to `sizes`. Returns the key at which to continue; undefined at the end of the keyspace. */
function measureSome(store: KvStore, from: string, sizes: Sizes): string | undefined {
  let left = STEP_BYTES;
  for (const [key, { newest }] of store.ascending(from, 'live')) {
    if (left <= 0) return key;
    left -= KEY_COST_BYTES + key.length;
    const vshard = vshardOfStoredKey(key);
    if (vshard === undefined) return undefined;
    const size = sizes[vshard];
    if (size === undefined || newest.deleted) continue;
    size.keys++;
    size.bytes += key.length - keyspacePrefixLength(key) + newest.valueLength;
  }
  return undefined;
}
