import type { SnapshotStore } from '@flotilla/storage';
import { publishStaged } from '../snapshot/staged-snapshot.js';
import type { NodeCatalog, NodeRecord } from './node-catalog.js';

/**
 * Ends a recovery or restore of the data folder that a crash interrupted: its decision is in the catalog, the snapshots
 * that it staged are not all published yet. Resolves with the record as it is then. Does nothing where nothing is
 * staged.
 *
 * @throws StorageCorrupt, StorageFailed
 */
export async function finishStaged(
  catalog: NodeCatalog,
  snapshots: SnapshotStore,
  record: NodeRecord,
): Promise<NodeRecord> {
  if (record.staged.length === 0) return record;
  await publishStaged(snapshots, record.nodeId, record.staged);
  await catalog.forgetStaged();
  return { ...record, staged: [] };
}
