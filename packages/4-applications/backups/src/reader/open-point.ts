import { damagedObject, pointWithoutKeys } from '../format/backup-errors.js';
import type { BackupPlace } from '../store/backup-place.js';
import { IndexEntries } from '../store/index-entries.js';
import { choosePoints, type PointOptions, pointsSince } from './choose-point.js';
import { type FoundPoint, findPoints, type ListedPoint } from './list-points.js';
import { type MachinePoint, machinePointOf } from './machine-point.js';
import { newestStoredAccess, type StoredAccess } from './newest-access.js';
import { type BytesOptions, pointBytes } from './point-bytes.js';

export interface RestorePoint extends ListedPoint {
  /** The time of the last complete point up to this one. */
  readonly lastCompleteMs: number | undefined;
  /** The newest token keys and revocations that the store has of its cluster, which may be those of a later point. */
  newestAccess(): Promise<StoredAccess | undefined>;
  /** Only for a cluster of state machines over bytes. */
  readonly machines: MachinePoint | undefined;
  /**
   * The bytes of a backup file. Each chunk is checked first.
   *
   * @throws {FlotillaError} StorageCorrupt; InvalidArgument if the point has `machines`
   */
  bytes(options?: BytesOptions): AsyncGenerator<Uint8Array, void, undefined>;
}

/**
 * Chooses a point, and reads its index. A point that cannot be read is an error, and no earlier one takes its place.
 *
 * @throws {FlotillaError} InvalidArgument if there is no such point or the key does not fit; StorageCorrupt
 */
export async function openPoint(place: BackupPlace, options: PointOptions): Promise<RestorePoint> {
  const { signal } = options;
  const clusters = await findPoints(place, options);
  const points = choosePoints(place.store.name, clusters, options);
  const chosen = points.at(-1) as FoundPoint;
  const { index, predecessors: _predecessors, ...listed } = chosen;
  const { entries, newest } = await IndexEntries.read(index.series, index.name, signal);
  if (newest.point === undefined) throw damagedObject(place.store.name, listed.path, 'it is no point');
  const facts = { ...newest.point, head: { ...newest.point.head, time: listed.timeMs } };
  const source = { series: index.series, entries, signal };
  const machines = machinePointOf(source, facts);
  return {
    ...listed,
    machines,
    lastCompleteMs: points.findLast(({ isComplete }) => isComplete)?.timeMs,
    newestAccess: () => newestStoredAccess(pointsSince(chosen, clusters), signal),
    bytes(wanted = {}) {
      if (machines !== undefined) throw pointWithoutKeys(place.store.name);
      return pointBytes({ ...source, facts }, wanted);
    },
  };
}
