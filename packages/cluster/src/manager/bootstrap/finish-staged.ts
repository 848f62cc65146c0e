import type { SnapshotStore } from '@flotilla/storage';
import { publishStaged } from '../../host/snapshot/staged-snapshot.js';
import type { NodeCatalog, NodeRecord } from './node-catalog.js';

/**
 * Finishes an interrupted recovery or restore by publishing its staged snapshots, if any. Resolves to the updated
 * record.
 *
 * @throws StorageCorrupt, StorageFailed
 */
export async function finishStaged(
  catalog: NodeCatalog,
  snapshots: SnapshotStore,
  record: NodeRecord,
): Promise<NodeRecord> {
  if (record.staged.length === 0) return record;
  const votersOf = (group: number): readonly number[] => record.metadata.routing.groups.get(group)?.voters ?? [];
  await publishStaged(snapshots, votersOf, record.staged);
  await catalog.forgetStaged();
  return { ...record, staged: [] };
}
