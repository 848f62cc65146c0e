// What a restored cluster owes to the clusters before it.
import { encode, utf8Encode } from '@flotilla/bytes/internal';
import { keyspacePrefix, type StoredPair, upkeepKeyspace } from '@flotilla/protocol/internal';
import { RESTORED_FROM } from '../format/object-names.js';
import type { BackupPlace } from '../store/backup-place.js';
import { listSeries } from '../store/series.js';
import { type BackupOrigin, ORIGIN } from './backup-notes.js';
import type { BackupState } from './backup-record.js';
import { GROUP_OF_KEYS, KEYS } from './record-keys.js';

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
