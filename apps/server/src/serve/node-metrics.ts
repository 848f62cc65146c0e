import type { MetricFamily } from '@flotilla/cluster';
import { storeMetrics } from '@flotilla/kv/endpoint';
import { VERSION } from '@flotilla/node/internal';
import type { OpenNode } from '@flotilla/node/internal/server';
import { systemRuntime } from '@flotilla/runtime/system';

/** All metrics of a node and its endpoints. */
export async function nodeMetrics({
  node,
  groups,
  keeper,
  endpoint,
  snapshots,
}: OpenNode): Promise<readonly MetricFamily[]> {
  const { id, name, clusterId } = node.status();
  const labels = { cluster_id: clusterId ?? '', version: VERSION, node: String(id), name };
  // A store that is being closed says nothing more.
  const stored = await snapshots.list().catch(() => []);
  return [
    gauge('flotilla_node_info', 'Always 1: what the node is, for joins with other metrics.', 1, labels),
    ...node.metrics,
    gauge(
      'flotilla_snapshot_bytes',
      'Disk space of the newest snapshot of each group, all groups.',
      stored.reduce((sum, { size }) => sum + size, 0),
    ),
    ...endpoint.metrics(),
    ...storeMetrics(groups, systemRuntime.memory?.()),
    ...(keeper?.metrics() ?? []),
  ];
}

function gauge(name: string, help: string, value: number, labels: Readonly<Record<string, string>> = {}): MetricFamily {
  return { name, help, type: 'gauge', samples: [{ labels, value }] };
}
