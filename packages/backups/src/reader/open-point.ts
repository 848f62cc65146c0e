import { invalidArgument } from '@flotilla/errors/internal';
import { damagedObject } from '../format/backup-errors.js';
import type { BackupPlace } from '../store/backup-place.js';
import { IndexEntries } from '../store/index-entries.js';
import { type FoundPoint, findPoints, type ListedPoint, type ListOptions } from './list-points.js';
import { type BytesOptions, pointBytes } from './point-bytes.js';

export interface PointOptions extends ListOptions {
  /** The last point at or before this time is taken (default: the newest one). In ms since 1970. */
  readonly atMs?: number | undefined;
  /** The id of the cluster that is meant if several have such a point. */
  readonly preferredCluster?: string | undefined;
}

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
  const points = choose(place.store.name, await findPoints(place, options), options);
  const { index, ...listed } = points.at(-1) as FoundPoint;
  const { entries, newest } = await IndexEntries.read(index.series, index.name, signal);
  if (newest.point === undefined) throw damagedObject(place.store.name, listed.path, 'it is no point');
  const facts = { ...newest.point, head: { ...newest.point.head, time: listed.timeMs } };
  return {
    ...listed,
    lastCompleteMs: points.findLast(({ isComplete }) => isComplete)?.timeMs,
    bytes: (wanted = {}) => pointBytes({ series: index.series, entries, facts, signal }, wanted),
  };
}

/** The points of one cluster up to the time, of which there is at least one. */
function choose(store: string, clusters: readonly FoundPoint[][], options: PointOptions): FoundPoint[] {
  const { atMs = Infinity, preferredCluster } = options;
  if (clusters.length === 0)
    throw invalidArgument('from', `${store} has no backups. Is it the place that the option backups names?`);
  const fitting = clusters
    .map((points) => points.filter(({ timeMs }) => timeMs <= atMs))
    .filter(({ length }) => length > 0);
  const preferred = fitting.filter(
    ([first]) => preferredCluster !== undefined && first?.cluster.startsWith(preferredCluster),
  );
  const [chosen, ...others] = preferred.length > 0 ? preferred : fitting;
  if (chosen === undefined) {
    const oldestMs = Math.min(...clusters.map(([first]) => (first as FoundPoint).timeMs));
    throw invalidArgument(
      'at',
      `${store} has no point at or before ${iso(atMs)}. The oldest one is from ${iso(oldestMs)}`,
    );
  }
  if (others.length === 0) return chosen;
  const choices = [chosen, ...others].map((points) => {
    const { cluster, timeMs } = points.at(-1) as FoundPoint;
    return `${cluster} (${iso(timeMs)})`;
  });
  throw invalidArgument(
    'cluster',
    `${store} has backups of several clusters. Choose one with --cluster, or the option cluster: ${choices.join(', ')}`,
  );
}

function iso(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
