import type { MetricFamily, MetricSample } from '@flotilla/cluster';
import type { HostMemory } from '@flotilla/runtime';
import { type KvGroups, machinesOf } from '../state-machine/kv-groups.js';
import type { KvStoreStats } from '../store/store-contents.js';

/** The metrics of a node's stores, of its quota and of the heap. */
export function storeMetrics(groups: KvGroups, memory: HostMemory | undefined): MetricFamily[] {
  const { uses, state } = groups.quota;
  const perGroup = (field: keyof KvStoreStats): MetricSample[] =>
    machinesOf(groups).map(([group, { store }]) => ({ labels: { group: String(group) }, value: store.stats[field] }));
  const used = uses.map(({ quota, used }) => ({ labels: { quota }, value: used }));
  const limits = uses.map(({ quota, limit }) => ({ labels: { quota }, value: limit }));
  const headroom = uses.map(({ quota, used, limit }) => ({ labels: { quota }, value: limit - used }));
  const families = [
    gauge('flotilla_group_keys', 'Keys of the group.', perGroup('keys')),
    gauge(
      'flotilla_group_stored_bytes',
      'Memory that the keys and versions of the group take, estimated.',
      perGroup('bytes'),
    ),
    gauge(
      'flotilla_group_history_bytes',
      'Memory of the versions that can still be watched, estimated; a part of the stored bytes.',
      perGroup('historyBytes'),
    ),
    gauge('flotilla_quota_used_bytes', 'Memory that counts against each quota.', used),
    gauge('flotilla_quota_limit_bytes', 'Each quota: above it, writes that add data are refused.', limits),
    gauge('flotilla_quota_headroom_bytes', 'What is left of each quota; below 0: exceeded.', headroom),
    gauge('flotilla_quota_exceeded', 'Whether this node refuses writes that add data.', state === 'exceeded' ? 1 : 0),
  ];
  if (memory === undefined) return families;
  return [
    ...families,
    gauge('flotilla_heap_used_bytes', 'Heap in use, garbage included.', memory.heapUsedBytes),
    gauge('flotilla_heap_limit_bytes', 'Heap at which the engine ends the process.', memory.heapLimitBytes),
  ];
}

export function gauge(name: string, help: string, value: number | readonly MetricSample[]): MetricFamily {
  const samples = typeof value === 'number' ? [{ labels: {}, value }] : value;
  return { name, help, type: 'gauge', samples };
}
