import { invalidArgument, shown } from '@flotilla/errors/internal';
import { byName, CLUSTER_FOLDER, type IndexName } from '../format/object-names.js';
import type { BackupPlace } from '../store/backup-place.js';
import { lossTestOf } from '../store/numbering-gaps.js';
import { listSeries, type Series } from '../store/series.js';

export interface ListedPoint {
  /** The id of the cluster, with a suffix if a copy of its disks writes into the same store. */
  readonly cluster: string;
  readonly series: string;
  /** That of its index in the store. */
  readonly path: string;
  /** In ms since 1970. The point has nothing that happened later. */
  readonly timeMs: number;
  /** False if it lacks a tenant of which no member had a good copy. */
  readonly isComplete: boolean;
  /** Only with `findsLosses`: whether its series lacks an object that was stored before it. */
  readonly hasLostObjects?: boolean;
}

export interface FoundPoint extends ListedPoint {
  readonly index: IndexName & { readonly series: Series };
  /** The folders of the clusters from which its cluster descends. */
  readonly predecessors: readonly string[];
}

export interface ListOptions {
  /** The id of a cluster, or its beginning (default: all clusters). */
  readonly cluster?: string | undefined;
  /** Also lists the packs. */
  readonly findsLosses?: boolean;
  readonly nowMs: number;
  readonly signal: AbortSignal;
}

/** The points of all clusters, oldest first. It reads only names, and so needs no key. */
export async function listPoints(place: BackupPlace, options: ListOptions): Promise<ListedPoint[]> {
  const clusters = await findPoints(place, options);
  return clusters
    .flat()
    .map(({ index: _index, predecessors: _predecessors, ...point }) => point)
    .sort((one, other) => one.timeMs - other.timeMs);
}

/** One list for each cluster that has points. @throws {FlotillaError} InvalidArgument if no cluster fits the option */
export async function findPoints(place: BackupPlace, options: ListOptions): Promise<FoundPoint[][]> {
  const { cluster: wanted } = options;
  const { folders } = await place.store.list('', options.signal);
  const all = folders.filter((name) => CLUSTER_FOLDER.test(name)).sort();
  const chosen =
    wanted !== undefined && all.includes(wanted) ? [wanted] : all.filter((name) => name.startsWith(wanted ?? ''));
  if (chosen.length === 0 && all.length > 0)
    throw invalidArgument(
      'cluster',
      `${place.store.name} has no backups of the cluster ${shown(wanted)}, only of ${all.join(', ')}`,
    );
  const clusters: FoundPoint[][] = [];
  for (const cluster of chosen) clusters.push(await pointsOf(place, cluster, options));
  return clusters.filter((points) => points.length > 0);
}

async function pointsOf(place: BackupPlace, cluster: string, options: ListOptions): Promise<FoundPoint[]> {
  const { nowMs, signal, findsLosses = false } = options;
  const { all, predecessors } = await listSeries(place, cluster, signal);
  const indexes = [];
  for (const series of all) {
    const listed = await series.listIndexes(signal);
    const hasLost = findsLosses ? lossTestOf(series, listed, await series.listPacks(signal)) : undefined;
    for (const index of listed)
      if (index.kind !== 'partial')
        indexes.push({ ...index, series, losses: hasLost && { hasLostObjects: hasLost(index) } });
  }
  let latestMs = 0;
  return indexes.sort(byName).map((index) => {
    const { name, kind, series } = index;
    // A clock that was set back must not date a point before the earlier ones, whose writes it has. A time in the
    // future is plainly wrong, and must not hide the later points.
    const timeMs = Math.max(index.timeMs, latestMs + 1);
    if (index.timeMs <= nowMs) latestMs = timeMs;
    const path = series.indexPath(name);
    return {
      cluster,
      series: series.id.name,
      path,
      timeMs,
      isComplete: kind === 'point',
      ...index.losses,
      index,
      predecessors,
    };
  });
}
