import type { MetricFamily, MetricSample } from '@flotilla/cluster';
import type { HostMemory } from '@flotilla/runtime';
import type { KvGroups } from '../state-machine/kv-groups.js';
import type { KvStoreStats } from '../store/store-contents.js';

/** The metrics of a node's stores, of its quota and of the heap. */
export function storeMetrics(groups: KvGroups, memory: HostMemory | undefined): MetricFamily[] {
  const uses = groups.quota.uses;
  const perGroup = (read: (stats: KvStoreStats) => number): MetricSample[] =>
    groups.groups().flatMap((group) => {
      const stats = groups.machine(group)?.store.stats;
      return stats === undefined ? [] : [{ labels: { group: String(group) }, value: read(stats) }];
    });
  const perQuota = (read: (use: (typeof uses)[number]) => number): MetricSample[] =>
    uses.map((use) => ({ labels: { quota: use.quota }, value: read(use) }));
  return [
    gauge(
      'flotilla_group_keys',
      'Keys of the group.',
      perGroup(({ keys }) => keys),
    ),
    gauge(
      'flotilla_group_stored_bytes',
      'Memory that the keys and versions of the group take, estimated.',
      perGroup(({ bytes }) => bytes),
    ),
    gauge(
      'flotilla_group_history_bytes',
      'Memory of the versions that can still be watched, estimated; a part of the stored bytes.',
      perGroup(({ historyBytes }) => historyBytes),
    ),
    gauge(
      'flotilla_quota_used_bytes',
      'Memory that counts against each quota.',
      perQuota(({ used }) => used),
    ),
    gauge(
      'flotilla_quota_limit_bytes',
      'Each quota: above it, writes that add data are refused.',
      perQuota(({ limit }) => limit),
    ),
    gauge(
      'flotilla_quota_headroom_bytes',
      'What is left of each quota; below 0: exceeded.',
      perQuota(({ used, limit }) => limit - used),
    ),
    gauge(
      'flotilla_quota_exceeded',
      'Whether this node refuses writes that add data.',
      groups.quota.state === 'exceeded' ? 1 : 0,
    ),
    ...(memory === undefined
      ? []
      : [
          gauge('flotilla_heap_used_bytes', 'Heap in use, garbage included.', memory.heapUsedBytes),
          gauge('flotilla_heap_limit_bytes', 'Heap at which the engine ends the process.', memory.heapLimitBytes),
        ]),
  ];
}

export function gauge(name: string, help: string, value: number | readonly MetricSample[]): MetricFamily {
  const samples = typeof value === 'number' ? [{ labels: {}, value }] : value;
  return { name, help, type: 'gauge', samples };
}
