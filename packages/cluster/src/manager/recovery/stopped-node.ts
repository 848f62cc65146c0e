import type { Catalog, LogEngine, RecoveredGroup, SnapshotStore, StoredSnapshot } from '@flotilla/storage';
import { finishStaged } from '../bootstrap/finish-staged.js';
import { NodeCatalog, type NodeRecord } from '../bootstrap/node-catalog.js';

/** The storage of a node that does not run, as `ClusterNode.start` takes it. The caller closes it. */
export interface StoppedNode {
  readonly catalog: Catalog;
  readonly snapshots: SnapshotStore;
  /** Opens the log. Called with 0: a node has one log. */
  readonly log: (worker: number) => LogEngine | Promise<LogEngine>;
}

/** What a stopped node has stored. */
export interface StoredNode {
  readonly catalog: NodeCatalog;
  readonly record: NodeRecord;
  /** By group. */
  readonly logs: ReadonlyMap<number, RecoveredGroup>;
  /** The newest of each group. */
  readonly snapshots: ReadonlyMap<number, StoredSnapshot>;
}

/** Reads what a stopped node has stored. @throws StorageCorrupt, IncompatibleVersion, StorageFailed */
export async function readStoppedNode(node: StoppedNode): Promise<StoredNode> {
  const catalog = new NodeCatalog(node.catalog);
  const record = await finishStaged(catalog, node.snapshots, await catalog.load());
  const logs = new Map<number, RecoveredGroup>();
  if (record.groups.length > 0) {
    const log = await node.log(0);
    for (const group of await log.recover()) logs.set(group.group, group);
  }
  const snapshots = new Map((await node.snapshots.list()).map((snapshot) => [snapshot.group, snapshot]));
  return { catalog, record, logs, snapshots };
}
