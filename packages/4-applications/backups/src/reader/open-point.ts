import { damagedObject } from '../format/backup-errors.js';
import type { BackupPlace } from '../store/backup-place.js';
import { IndexEntries } from '../store/index-entries.js';
import { choosePoints, type PointOptions } from './choose-point.js';
import { type FoundPoint, findPoints, type ListedPoint } from './list-points.js';
import { type BytesOptions, pointBytes } from './point-bytes.js';

export interface RestorePoint extends ListedPoint {
  /** The time of the last complete point up to this one. */
  readonly lastCompleteMs: number | undefined;
  /** The bytes of a backup file. Each chunk is checked first. @throws {FlotillaError} StorageCorrupt */
  bytes(options?: BytesOptions): AsyncGenerator<Uint8Array, void, undefined>;
}

/**
 * Chooses a point, and reads its index. A point that cannot be read is an error, and no earlier one takes its place.
 *
 * @throws {FlotillaError} InvalidArgument if there is no such point or the key does not fit; StorageCorrupt
 */
export async function openPoint(place: BackupPlace, options: PointOptions): Promise<RestorePoint> {
  const { signal } = options;
  const points = choosePoints(place.store.name, await findPoints(place, options), options);
  const { index, predecessors: _predecessors, ...listed } = points.at(-1) as FoundPoint;
  const { entries, newest } = await IndexEntries.read(index.series, index.name, signal);
  if (newest.point === undefined) throw damagedObject(place.store.name, listed.path, 'it is no point');
  const facts = { ...newest.point, head: { ...newest.point.head, time: listed.timeMs } };
  return {
    ...listed,
    lastCompleteMs: points.findLast(({ isComplete }) => isComplete)?.timeMs,
    bytes: (wanted = {}) => pointBytes({ series: index.series, entries, facts, signal }, wanted),
  };
}
