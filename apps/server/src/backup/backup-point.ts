// How commands choose a point of automatic backups, and what they say about it.
import type { FlotillaClient } from '@flotilla/client';
import { BACKUP_VARIABLES, denoHere, PATH_HOST, type PathHost } from '@flotilla/node/internal';
import {
  backupAccessFromEnvironment,
  choosePoint,
  type ChosenPoint,
  fileAt,
  lastCompleteText,
  parseTime,
  PATIENCE_MS,
  zonedText,
} from '@flotilla/node/internal/server';
import type { BackupAccess, BackupPoint, RestoreProgress } from '@flotilla/protocol/internal';
import { interruption } from '../cli/connection.js';
import { visibleEnvironment } from '../config/environment.js';
import { byteSize } from '../output/numbers.js';
import { errorLine, warn } from '../output/print.js';
import { progressCounter } from '../output/progress.js';

/** The options that `withPointOptions` adds. */
export interface PointOptions {
  readonly at?: string;
  readonly cluster?: string;
  readonly json?: boolean;
}

/** While a bucket fails, a warning is printed at this interval (ms). */
const RETRY_WARNING_MS = 30_000;
/** The command line has warned about the path already. */
const SILENT_HOST: PathHost = { ...PATH_HOST, warn: () => undefined };

export function accessFromEnvironment(): BackupAccess {
  return backupAccessFromEnvironment(visibleEnvironment(process.env, Object.values(BACKUP_VARIABLES), denoHere()));
}

/** The name of a file as it was given, or the chosen point of a folder or a bucket. */
export async function openSource(
  location: string,
  { at, cluster, json }: PointOptions,
  client?: FlotillaClient,
): Promise<string | ChosenPoint> {
  if ((await fileAt(location, { at, cluster }, SILENT_HOST)) !== undefined) return location;
  // The search may fail because of the zone, so the zone is named first.
  if (at !== undefined) explainTime(at, json === true);
  const choice = { at, cluster, ...accessFromEnvironment() };
  const onRetry = json === true ? undefined : retryWarnings();
  const point = await choosePoint(location, choice, { signal: interruption(), client, onRetry });
  if (point.facts.isAtInFuture)
    warn(`--at is in the future (${timeText(parseTime(at, Date.now()).ms)}), so the newest point is taken`);
  return point;
}

function retryWarnings(): (error: Error) => void {
  let warnedAt = -Infinity;
  return ({ message }) => {
    if (performance.now() < warnedAt + RETRY_WARNING_MS) return;
    warnedAt = performance.now();
    warn(`${message}. Trying again for up to ${PATIENCE_MS / 60_000} minutes`);
  };
}

function explainTime(at: string, isJson: boolean): void {
  const { ms, assumedZone, mayMeanToday } = parseTime(at, Date.now());
  if (mayMeanToday === true) {
    const advice = 'If you mean today, add your zone, such as Europe/Berlin';
    warn(`--at means yesterday (${timeText(ms)}), since UTC is assumed, where that time has not come yet. ${advice}`);
  } else if (assumedZone !== undefined && !isJson) {
    errorLine(`flotilla: --at names no time zone, so ${assumedZone} is assumed: ${timeText(ms, assumedZone)}`);
  }
}

/** The time in UTC, and in another zone if one is given. */
export function timeText(ms: number, zone?: string): string {
  return `${new Date(ms).toJSON()}${zone === undefined || zone === 'UTC' ? '' : ` (${zonedText(ms, zone)})`}`;
}

/** The lines that name a point; none for a file. */
export function pointLines(source: string | ChosenPoint): string[] {
  if (typeof source === 'string') return [];
  const { cluster, timeMs, assumedZone, isComplete } = source.facts;
  return [
    `Point of ${timeText(timeMs, assumedZone)}, of cluster ${cluster}`,
    ...(isComplete ? [] : [`It lacks tenants, which backup inspect lists. ${lastCompleteText(source.facts)}.`]),
  ];
}

/** The field `point` of `--json`; nothing for a file. */
export function pointJson(source: string | ChosenPoint): { readonly point?: object } {
  return typeof source === 'string' ? {} : { point: factsJson(source.facts) };
}

function factsJson({ cluster, timeMs, isComplete, lastCompleteMs, assumedZone, isAtInFuture }: BackupPoint): object {
  const time = new Date(timeMs).toJSON();
  return {
    cluster,
    time,
    timeMs,
    isComplete,
    lastCompleteMs: lastCompleteMs ?? null,
    assumedZone: assumedZone ?? null,
    isAtInFuture,
  };
}

/** Runs work on a source, and shows the progress if the source is a point. */
export async function withPointProgress<T>(
  source: string | ChosenPoint,
  { json }: PointOptions,
  work: (onProgress: (progress: RestoreProgress) => void, clear: () => void) => Promise<T>,
): Promise<T> {
  using counter = progressCounter(typeof source !== 'string' && json !== true);
  return await work(
    ({ stage, doneBytes, totalBytes = doneBytes }) =>
      counter.show(`${byteSize(doneBytes)} of ${byteSize(totalBytes)} ${stage === 'reading' ? 'read' : 'written'}`),
    () => counter.clear(),
  );
}

/** As in "by the point of …"; empty for a file. */
export function byPointText(source: string | ChosenPoint): string {
  if (typeof source === 'string') return '';
  const { cluster, timeMs, assumedZone } = source.facts;
  return ` by the point of ${timeText(timeMs, assumedZone)}, of cluster ${cluster}`;
}
