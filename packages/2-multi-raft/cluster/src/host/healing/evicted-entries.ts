import { notReady } from '@flotilla/errors/internal';
import type { LogEngine, RecoveredGroup } from '@flotilla/storage';
import type { Group } from '../group/group.js';

/**
 * The log of a stopped replica as a start would find it, with the entries that only the disk still has.
 *
 * @throws StorageCorrupt or StorageFailed if those cannot be read; NotReady if the engine cannot read entries back
 */
export async function withEvictedEntries(engine: LogEngine, { id, log }: Group): Promise<RecoveredGroup> {
  const { snapshotMark } = log;
  const held = log.asRecovered(id);
  if (!log.hasEvicted) return held;
  if (engine.readEntries === undefined) throw notReady(`the log of group ${id} is not all in memory`);
  const evicted = await engine.readEntries(id, (snapshotMark?.index ?? 0) + 1, log.firstIndex() - 1);
  return { ...held, snapshotMark, entries: evicted.concat(held.entries) };
}
