import type { FlotillaClient } from '@flotilla/client';
import type { ErasureReport, OlderCopy } from '@flotilla/protocol';
import { CLUSTER_FOLDER } from '../format/object-names.js';
import type { BackupPlace } from '../store/backup-place.js';
import { type BackupState, readState } from './backup-record.js';
import type { BackupsReport } from './backup-settings.js';
import { keysInStore } from './record-keys.js';

export interface CopiesContext {
  readonly client: FlotillaClient;
  /** Undefined if this member lacks the option. */
  readonly place: BackupPlace | undefined;
  readonly nowMs: number;
  readonly signal: AbortSignal;
  /** Ends the wait for the store. */
  readonly storeSignal: AbortSignal;
}

/** Says when data that is deleted now leaves the automatic backups, and which of them keep it longer. */
export async function olderCopies(context: CopiesContext): Promise<Omit<ErasureReport, 'missed'>> {
  const { client, place, nowMs, signal, storeSignal } = context;
  const [state, answers] = await Promise.all([
    readState(keysInStore(client), signal),
    client.admin.statuses({ signal }),
  ]);
  const reports = answers.flatMap((each) => (each.reachable && (each.report['backups'] as BackupsReport)) || []);
  const { record, notes } = state;
  const own = { to: place?.store.name ?? reports[0]?.to ?? notes.to ?? null, cluster: record.folder };
  const copies = formerCopies(state, own.to, place && (await foldersIn(place, storeSignal)));
  const isPruned = reports.length > 0 && notes.pruneFailure === undefined;
  if (!isPruned && record.lastPoint !== undefined) {
    const why = reports.length > 0 ? `pruning fails: ${notes.pruneFailure}` : 'no member takes backups any more';
    copies.push({ ...own, kind: 'not-pruned', reason: `the backups of this cluster are not deleted, since ${why}` });
  }
  if ((await place?.store.keepsVersions?.(record.lastPoint?.path, storeSignal)) === true) {
    const reason = 'the bucket keeps versions of deleted objects, until a lifecycle rule ends them';
    copies.push({ ...own, kind: 'versions', reason });
  }
  const withinMs = Math.max(...reports.map(({ erasedWithinMs }) => erasedWithinMs));
  return {
    ...(isPruned && { leavesBackupsBy: new Date(nowMs + withinMs).toISOString() }),
    ...(copies.length > 0 && { olderCopies: copies }),
  };
}

/** The folders of clusters; undefined if the store does not answer. */
async function foldersIn({ store }: BackupPlace, signal: AbortSignal): Promise<string[] | undefined> {
  try {
    return (await store.list('', signal)).folders.filter((name) => CLUSTER_FOLDER.test(name));
  } catch {
    return undefined;
  }
}

/** @param listed The folders in the store `to`, if they are known */
function formerCopies(
  { record, notes }: BackupState,
  to: string | null,
  listed: readonly string[] | undefined,
): OlderCopy[] {
  const { formers, knowsAllFormers } = notes;
  const here = (listed ?? []).filter((folder) => folder !== record.folder);
  const isFormer = (folder: string): boolean => formers.some((former) => former.folder === folder);
  const copyOf = (place: string | null, cluster: string, doubt: string): OlderCopy => {
    const whose = cluster.startsWith(record.clusterId)
      ? 'former backups of this cluster'
      : 'the backups of a former cluster';
    return { to: place, cluster, kind: 'former', reason: `this cluster does not prune ${whose}${doubt}` };
  };
  const unchecked = formers.filter((former) => {
    if (former.to === to) return listed === undefined && former.folder !== record.folder;
    return former.to !== undefined || !here.includes(former.folder);
  });
  const reason =
    'they are of another cluster, and have the data if one was restored from the other, or both from a third';
  return [
    ...here.filter(isFormer).map((cluster) => copyOf(to, cluster, '')),
    ...unchecked.map((former) => copyOf(former.to ?? null, former.folder, ', and cannot see whether they still exist')),
    ...here
      .filter((folder) => (!knowsAllFormers || formers.length > 0) && !isFormer(folder))
      .map((cluster): OlderCopy => ({ to, cluster, kind: 'unknown', reason })),
  ];
}
