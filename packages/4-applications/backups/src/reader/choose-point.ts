import { invalidArgument } from '@flotilla/errors/internal';
import { isForeign, type OwnFolder } from '../schedule/backup-record.js';
import type { FoundPoint, ListOptions } from './list-points.js';

/** A cluster has stopped if its next point is overdue by half an interval. */
const INTERVALS_OF_SILENCE = 1.5;
/** The interval of a cluster is the longest one among so many of its last points. */
const RECENT_POINTS = 6;

export interface PointOptions extends ListOptions {
  /** The last point at or before this time is taken (default: the newest one). In ms since 1970. */
  readonly atMs?: number | undefined;
  /** That of the running cluster. If it has points in the store, those of a stranger are taken only with `cluster`. */
  readonly own?: OwnFolder | undefined;
  /** The points in these spans are taken only if their cluster has no other. */
  readonly skipped?: readonly TimeSpan[];
}

/** The points after one time, up to another, in ms since 1970. Without an end, only the first of them. */
export interface TimeSpan {
  readonly afterMs: number;
  readonly untilMs?: number;
}

/** The points of one cluster, oldest first. Never empty. */
type Points = readonly FoundPoint[];

interface Candidate {
  readonly all: Points;
  /** Those up to the one that would be taken. */
  readonly fitting: Points;
}

/** The points of one cluster up to the chosen one. @throws {FlotillaError} InvalidArgument */
export function choosePoints(store: string, clusters: readonly Points[], options: PointOptions): Points {
  const { atMs = Infinity, cluster, own } = options;
  if (clusters.length === 0)
    throw invalidArgument('from', `${store} has no backups. Is it the place that the option backups names?`);
  const found = clusters
    .map((all) => ({ all, fitting: withoutSkipped(upTo(all, options), options) }))
    .filter(({ fitting }) => fitting.length > 0);
  if (found.length === 0) {
    const oldestMs = Math.min(...clusters.map((points) => first(points).timeMs));
    throw invalidArgument(
      'at',
      `${store} has no point at or before ${iso(atMs)}. The oldest one is from ${iso(oldestMs)}`,
    );
  }
  // A time that was pasted from a list names its point, in whichever cluster.
  const named = found.filter(({ fitting }) => isNamed(last(fitting), atMs));
  const candidates = named.length > 0 ? named : found;
  const ownPoints =
    cluster === undefined ? clusters.find((points) => first(points).cluster === own?.folder) : undefined;
  const [chosen, ...others] =
    own === undefined || ownPoints === undefined
      ? candidates
          .filter((one) => !candidates.some((other) => hasReplaced(other.all, one.all)))
          .map(({ fitting }) => fitting)
      : ofOwnLine(candidates, own, first(ownPoints).predecessors);
  if (chosen !== undefined && others.length === 0) return chosen;
  const choices = found.map(({ fitting }) => `${last(fitting).cluster} (${iso(last(fitting).timeMs)})`);
  const problem =
    ownPoints === undefined ? 'has backups of several clusters' : 'has no point of the running cluster for that time';
  throw invalidArgument(
    'cluster',
    `${store} ${problem}. Choose a cluster with --cluster, or the option cluster: ${choices.join(', ')}`,
  );
}

/** A point and all later ones of its cluster, and then those of the restored clusters that have taken its place. */
export function pointsSince(point: FoundPoint, clusters: readonly Points[]): Points {
  const own = clusters.find((points) => points.includes(point)) ?? [point];
  const successors = clusters.filter((points) => hasReplaced(points, own));
  successors.sort((one, other) => last(one).timeMs - last(other).timeMs);
  return [...own.slice(own.indexOf(point)), ...successors.flat()];
}

function withoutSkipped(points: Points, { skipped = [], own }: PointOptions): Points {
  if (points[0]?.cluster !== own?.folder) return points;
  const isSkipped = ({ index: { timeMs } }: FoundPoint, at: number): boolean =>
    skipped.some(
      ({ afterMs, untilMs }) =>
        timeMs > afterMs &&
        (untilMs === undefined ? (points[at - 1]?.index.timeMs ?? 0) <= afterMs : timeMs <= untilMs),
    );
  const newest = points.findLastIndex((point, at) => !isSkipped(point, at));
  return newest < 0 ? points : points.slice(0, newest + 1);
}

function upTo(points: Points, { atMs = Infinity, nowMs }: PointOptions): Points {
  const listed = points.findLastIndex(({ timeMs }) => timeMs === atMs);
  const named = listed >= 0 ? listed : points.findLastIndex((point) => isNamed(point, atMs));
  if (named >= 0) return points.slice(0, named + 1);
  // The true time of a point from a clock that was set back is unknown. So it is taken only if it is named exactly.
  return points.filter(({ timeMs, index }) => timeMs < atMs && (timeMs === index.timeMs || atMs >= nowMs));
}

/** After a clock was set back, the log and the status have another time for a point than the list has. */
function isNamed({ timeMs, index }: FoundPoint, atMs: number): boolean {
  return timeMs === atMs || index.timeMs === atMs;
}

/** The points of the running cluster. For a time before its first one, those of its nearest predecessor. */
function ofOwnLine(candidates: readonly Candidate[], own: OwnFolder, predecessors: readonly string[]): Points[] {
  const lists = candidates.map(({ fitting }) => fitting);
  const ownPoints = lists.flat().filter((point) => point.cluster === own.folder && !isForeign(own, point.index));
  if (ownPoints.length > 0) return [ownPoints];
  const earlier = lists.filter((points) => predecessors.includes(first(points).cluster));
  return earlier.filter((one) => !earlier.some((other) => first(other).predecessors.includes(first(one).cluster)));
}

/**
 * Whether a restored cluster has taken the place of a related one. A copy for staging has not, since its original goes
 * on writing. Neither has a cluster that was founded empty by mistake.
 */
function hasReplaced(later: Points, earlier: Points): boolean {
  const { cluster, predecessors } = first(earlier);
  const isRelated = first(later).predecessors.some((each) => each === cluster || predecessors.includes(each));
  const endMs = last(earlier).timeMs;
  const intervalMs = intervalOf(earlier) ?? intervalOf(later) ?? Infinity;
  return isRelated && endMs < first(later).timeMs && last(later).timeMs > endMs + INTERVALS_OF_SILENCE * intervalMs;
}

function intervalOf(points: Points): number | undefined {
  const times = points.slice(-RECENT_POINTS).map(({ timeMs }) => timeMs);
  return times.length < 2 ? undefined : Math.max(...times.slice(1).map((ms, at) => ms - (times[at] as number)));
}

function first(points: Points): FoundPoint {
  return points[0] as FoundPoint;
}

function last(points: Points): FoundPoint {
  return points.at(-1) as FoundPoint;
}

function iso(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
