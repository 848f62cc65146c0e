import { decode } from '@flotilla/bytes/internal';
import { ACCESS_STATE, type SavedAccess } from '@flotilla/cluster/internal';
import { invalidArgument } from '@flotilla/errors/internal';
import { fileAt } from '@flotilla/node/internal/server';
import { openSource } from '../backup/backup-point.js';

/**
 * The token keys and revocations in the newest point of a cluster's automatic backups.
 *
 * @throws {FlotillaError} InvalidArgument if the place has no point of that cluster, or the key does not fit
 */
export async function savedAccessIn(place: string, cluster: string, json: boolean): Promise<SavedAccess | undefined> {
  if ((await fileAt(place, {})) !== undefined)
    throw invalidArgument(
      'backups',
      `${place} is not a folder. Give --backups the folder or the URL of the automatic backups`,
    );
  const source = await openSource(place, { cluster, json });
  const stored = typeof source === 'string' ? undefined : await source.newestAccess();
  return stored && { state: decode(ACCESS_STATE, stored.bytes), timeMs: stored.timeMs };
}
