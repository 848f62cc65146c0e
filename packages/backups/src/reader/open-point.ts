import { invalidArgument } from '@flotilla/errors/internal';
import { damagedObject } from '../format/backup-errors.js';
import { isForeign, type OwnFolder } from '../schedule/backup-record.js';
import type { BackupPlace } from '../store/backup-place.js';
import { IndexEntries } from '../store/index-entries.js';
import { type FoundPoint, findPoints, type ListedPoint, type ListOptions } from './list-points.js';
import { type BytesOptions, pointBytes } from './point-bytes.js';

export interface PointOptions extends ListOptions {
  /** The last point at or before this time is taken (default: the newest one). In ms since 1970. */
  readonly atMs?: number | undefined;
  /** That of the running cluster. If it has points in the store, those of another are taken only with `cluster`. */
  readonly own?: OwnFolder | undefined;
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
  const { atMs = Infinity, nowMs, cluster, own } = options;
  if (clusters.length === 0)
    throw invalidArgument('from', `${store} has no backups. Is it the place that the option backups names?`);
  // The true time of a point from a clock that was set back is unknown. So it is taken only if it is named exactly.
  const fits = ({ timeMs, index }: FoundPoint): boolean =>
    timeMs === atMs || (timeMs < atMs && (timeMs === index.timeMs || atMs >= nowMs));
  const fitting = clusters.map((points) => points.filter(fits)).filter(({ length }) => length > 0);
  if (fitting.length === 0) {
    const oldestMs = Math.min(...clusters.map(([first]) => (first as FoundPoint).timeMs));
    throw invalidArgument(
      'at',
      `${store} has no point at or before ${iso(atMs)}. The oldest one is from ${iso(oldestMs)}`,
    );
  }
  const hasOwn =
    own !== undefined && cluster === undefined && clusters.flat().some((point) => point.cluster === own.folder);
  const isOwn = (point: FoundPoint): boolean => point.cluster === own?.folder && !isForeign(own, point.index);
  const [chosen = [], ...others] = hasOwn ? [fitting.flat().filter(isOwn)] : fitting;
  if (chosen.length > 0 && others.length === 0) return chosen;
  const choices = fitting
    .map((points) => points.at(-1) as FoundPoint)
    .map((last) => `${last.cluster} (${iso(last.timeMs)})`);
  const problem = hasOwn ? 'has no point of the running cluster for that time' : 'has backups of several clusters';
  throw invalidArgument(
    'cluster',
    `${store} ${problem}. Choose a cluster with --cluster, or the option cluster: ${choices.join(', ')}`,
  );
}

function iso(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
