// What a restored cluster owes to the clusters before it.
import { encode, utf8Encode } from '@flotilla/bytes/internal';
import { invalidConfig } from '@flotilla/errors/internal';
import { keyspacePrefix, type StoredPair, upkeepKeyspace } from '@flotilla/protocol/internal';
import { isOfKey, isUnreadable } from '../format/backup-errors.js';
import { RESTORED_FROM } from '../format/object-names.js';
import type { BackupPlace } from '../store/backup-place.js';
import { listSeries } from '../store/series.js';
import { type BackupOrigin, ORIGIN } from './backup-notes.js';
import { type BackupState, GROUP_OF_KEYS, KEYS } from './backup-record.js';

const OPT_OUT = 'set the option unencrypted (--backup-unencrypted)';

/** The pair that a restore adds to the group `GROUP_OF_KEYS`. */
export function originPair(origin: BackupOrigin): StoredPair {
  const key = Uint8Array.from(keyspacePrefix(upkeepKeyspace(GROUP_OF_KEYS)) + KEYS.origin, (each) =>
    each.charCodeAt(0),
  );
  return { key, value: encode(ORIGIN, origin), createRevision: 1, modRevision: 1, version: 1, lease: 0 };
}

/** Tells readers of which other clusters in the store this one is a successor. */
export async function markPredecessors(
  place: BackupPlace,
  { record, notes }: BackupState,
  signal: AbortSignal,
): Promise<void> {
  const wanted = new Set(
    notes.formers.map(({ folder }) => folder).filter((each) => !each.startsWith(record.clusterId)),
  );
  if (wanted.size === 0) return;
  const { folders } = await place.store.list('', signal);
  const { predecessors } = await listSeries(place, record.folder, signal);
  for (const folder of wanted) {
    if (folders.includes(folder) && !predecessors.includes(folder))
      await place.store.put(`${record.folder}/${RESTORED_FROM}${folder}`, utf8Encode(folder), signal);
  }
}

/** Call it before a member without a key begins a series. @throws {FlotillaError} InvalidConfig */
export async function refuseIfEncrypted(
  place: BackupPlace,
  { record, notes }: BackupState,
  signal: AbortSignal,
): Promise<void> {
  const refusal = (why: string, way: string): Error =>
    invalidConfig('encryptionKey', `is missing, and ${why}. Give the key again. To go on without encryption, ${way}`);
  if (notes.wasEncrypted && record.lastPoint === undefined)
    throw refusal('this cluster was restored from encrypted backups', OPT_OUT);
  // The latest folder that has a point in this store decides.
  for (const folder of new Set([record.folder, ...notes.formers.map((former) => former.folder).toReversed()])) {
    const isEncrypted = await isLastIndexEncrypted(place, folder, signal);
    if (isEncrypted === false) return;
    if (isEncrypted === true)
      throw refusal(`the backups in ${place.store.name} are encrypted`, `name another folder or prefix, or ${OPT_OUT}`);
  }
}

/** Undefined if the folder has no index. */
async function isLastIndexEncrypted(
  place: BackupPlace,
  folder: string,
  signal: AbortSignal,
): Promise<boolean | undefined> {
  for (const series of (await listSeries(place, folder, signal)).all.toReversed()) {
    const index = (await series.listIndexes(signal)).at(-1);
    if (index === undefined) continue;
    try {
      await series.readIndex(index.name, signal);
    } catch (error) {
      if (isOfKey(error)) return true;
      // A store that fails to answer proves nothing.
      if (!isUnreadable(error)) throw error;
    }
    return false;
  }
  return undefined;
}
