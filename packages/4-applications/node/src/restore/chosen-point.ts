import { stat } from 'node:fs/promises';
import {
  type BackupOrigin,
  type BackupPlace,
  keysInStore,
  openPoint,
  readRecord,
  type RestorePoint,
} from '@flotilla/backups/internal';
import type { FlotillaClient } from '@flotilla/client';
import { check, type FlotillaError, invalidArgument, type Rule } from '@flotilla/errors/internal';
import type { BackupPoint, PointChoice } from '@flotilla/protocol/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { codeOf } from '@flotilla/storage-node/internal';
import { backupPlaceOf, isBucketLocation, pathOfLocation, withBucketOptions } from '../backups/backup-place.js';
import { parseTime } from '../backups/typed-time.js';
import { isNotCapable } from '../deno/deno.js';
import type { PathHost } from '../files/parse-path.js';
import { openError } from './file-errors.js';
import { undoPointSpans } from './undo-points.js';

/** A point of automatic backups whose index has been read. */
export interface ChosenPoint {
  /** For messages. */
  readonly name: string;
  readonly facts: BackupPoint;
  readonly origin: BackupOrigin;
  readonly isInBucket: boolean;
  readonly machines: RestorePoint['machines'];
  readonly bytes: RestorePoint['bytes'];
  readonly newestAccess: RestorePoint['newestAccess'];
}

/** Options for `choosePoint`. */
export interface PointContext {
  /** It also ends the reading of the point. */
  readonly signal?: AbortSignal | undefined;
  /** That of the running cluster, whose own points are meant. */
  readonly client?: FlotillaClient | undefined;
  /** The place of this member's own backups. Its secrets are the default if the location is the same. */
  readonly ownPlace?: BackupPlace | undefined;
  /** Called while a bucket fails, and its requests are retried. */
  readonly onRetry?: ((error: FlotillaError) => void) | undefined;
}

export const POINT_OPTION_NAMES: readonly string[] = ['at', 'cluster', 'credentials', 'encryptionKey'];
export const LOCATION: Rule = {
  must: 'be a path or a URL',
  holds: (value) => value instanceof URL || (typeof value === 'string' && value !== ''),
};
const CLUSTER: Rule = {
  must: 'be the id of a cluster or its beginning, in 1 to 100 characters',
  holds: (value) => typeof value === 'string' && value.length >= 1 && value.length <= 100,
};

/**
 * The path of the file that a location names, or undefined if it names a folder or a bucket.
 *
 * @throws {FlotillaError} InvalidArgument if the choice asks for a point of a file
 */
export async function fileAt(
  location: string | URL,
  { at, cluster }: PointChoice,
  host?: PathHost,
): Promise<string | undefined> {
  if (isBucketLocation(location)) return undefined;
  const path = location === '-' ? location : pathOfLocation(String(location), 'path', host);
  const isPointWanted = at !== undefined || cluster !== undefined;
  const found =
    path === '-'
      ? undefined
      : await stat(path).catch((error: unknown) => {
          if ((isPointWanted || isNotCapable(error)) && codeOf(error) !== 'ENOENT')
            throw openError('read', path, error);
        });
  if (found?.isDirectory() === true) return undefined;
  if (!isPointWanted) return path;
  const option = at === undefined ? 'cluster' : 'at';
  const problem = found === undefined ? 'is not a folder' : 'is a file, which has only one moment of one cluster';
  const advice = `Leave out --${option} (the option ${option}), or give the folder or the bucket of automatic backups`;
  throw invalidArgument(option, `${path} ${problem}. ${advice}`);
}

/** Opens the point that a choice names. @throws {FlotillaError} InvalidArgument, InvalidConfig, StorageCorrupt */
export async function choosePoint(
  location: string | URL,
  { at, cluster, credentials, encryptionKey }: PointChoice,
  { signal = new AbortController().signal, client, ownPlace, onRetry = () => undefined }: PointContext,
): Promise<ChosenPoint> {
  const nowMs = systemRuntime.wallClock();
  const time = at === undefined ? undefined : parseTime(at, nowMs);
  if (cluster !== undefined) check('cluster', cluster, CLUSTER);
  const place = withBucketOptions(backupPlaceOf(location, { credentials, encryptionKey }, ownPlace), { onRetry });
  const own = client && (await readRecord(keysInStore(client), signal));
  const skipped = client && time === undefined ? await undoPointSpans(client, signal) : [];
  const point = await openPoint(place, { atMs: time?.ms, cluster, own, skipped, nowMs, signal });
  const { timeMs, isComplete, lastCompleteMs } = point;
  // The clock of the writer may be ahead of this one.
  const isAtInFuture = time !== undefined && time.ms > nowMs && time.ms !== timeMs;
  return {
    name: `${place.store.name} at ${new Date(timeMs).toJSON()}`,
    facts: { cluster: point.cluster, timeMs, isComplete, lastCompleteMs, assumedZone: time?.assumedZone, isAtInFuture },
    origin: { to: place.store.name, folder: point.cluster, isEncrypted: place.encryptionKey !== undefined },
    isInBucket: isBucketLocation(location),
    machines: point.machines,
    bytes: (options) => point.bytes(options),
    newestAccess: () => point.newestAccess(),
  };
}

/** What to do about a point that lacks a tenant. */
export function lastCompleteText({ lastCompleteMs }: BackupPoint): string {
  if (lastCompleteMs === undefined) return 'No earlier point is complete';
  return `The last complete point is from ${new Date(lastCompleteMs).toJSON()}`;
}
