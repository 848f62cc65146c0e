import { VSHARD_COUNT } from '@flotilla/routing';
import { type Runtime, turn } from '@flotilla/runtime';
import type { VshardReport } from '../protocol/request-lane.js';
import { vshardSizes } from '../split/vshard-sizes.js';
import type { KvGroups } from '../state-machine/kv-groups.js';
import type { EndpointNode } from './endpoint-node.js';
import { groupNotFound } from './refusals.js';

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
    const store = groups.machine(group)?.store;
    if (store === undefined) throw groupNotFound(group);
    for (const step of vshardSizes(store)) {
      for (const [vshard, { keys, bytes }] of step) {
        const before = sizes[vshard] ?? { keys: 0, bytes: 0 };
        sizes[vshard] = { keys: before.keys + keys, bytes: before.bytes + bytes };
      }
      await turn(runtime);
      signal.throwIfAborted();
    }
  }
  return sizes
    .map((size, vshard) => ({ vshard, requests: requests[vshard] ?? 0, ...size }))
    .filter((report) => report.requests > 0 || report.keys > 0);
}
