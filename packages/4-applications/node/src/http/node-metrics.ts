import type { MetricFamily } from '@flotilla/cluster';
import { gauge, storeMetrics } from '@flotilla/kv/internal/endpoint';
import { delay, type Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { diskSpaceOf } from '@flotilla/storage-node/internal';
import type { OpenNode } from '../server/open-node.js';
import { VERSION } from '../version.js';

/** All metrics of a node and its endpoints. */
export async function nodeMetrics({
  node,
  groups,
  reloader,
  endpoint,
  snapshots,
}: OpenNode): Promise<readonly MetricFamily[]> {
  const { id, name, clusterId } = node.status();
  const labels = { cluster_id: clusterId ?? '', version: VERSION, node: String(id), name };
  // Listing fails while the store is being closed.
  const stored = await snapshots.list().catch(() => []);
  return [
    gauge('flotilla_node_info', 'Always 1: what the node is, for joins with other metrics.', [{ labels, value: 1 }]),
    ...node.metrics,
    gauge(
      'flotilla_snapshot_bytes',
      'Disk space of the newest snapshot of each group, all groups.',
      stored.reduce((sum, { size }) => sum + size, 0),
    ),
    ...endpoint.metrics(),
    ...storeMetrics(groups, systemRuntime.memory?.()),
    ...(reloader?.metrics() ?? []),
  ];
}

/** A disk that hangs must not make a scrape wait for longer (ms). */
const STATFS_TIMEOUT_MS = 500;

/** Free and total space on the file system of a folder. */
export class DiskSpace {
  readonly #folder: string;
  readonly #runtime: Runtime;
  #latest: { readonly freeBytes: number; readonly sizeBytes: number } | undefined;
  #reading: Promise<void> | undefined;

  constructor(folder: string, runtime: Runtime) {
    this.#folder = folder;
    this.#runtime = runtime;
  }

  /** The current figures, or the last known ones if the disk hangs. None if it has never answered. */
  async metrics(): Promise<readonly MetricFamily[]> {
    this.#reading ??= this.#read().finally(() => {
      this.#reading = undefined;
    });
    await Promise.race([this.#reading, delay(this.#runtime, STATFS_TIMEOUT_MS)]);
    if (this.#latest === undefined) return [];
    const { freeBytes, sizeBytes } = this.#latest;
    return [
      gauge('flotilla_disk_free_bytes', 'Space that is left on the file system of the data folder.', freeBytes),
      gauge('flotilla_disk_size_bytes', 'Size of the file system of the data folder.', sizeBytes),
    ];
  }

  async #read(): Promise<void> {
    try {
      this.#latest = await diskSpaceOf(this.#folder);
    } catch {
      // Storage reports disk errors; a scrape only omits the metrics.
      this.#latest = undefined;
    }
  }
}
