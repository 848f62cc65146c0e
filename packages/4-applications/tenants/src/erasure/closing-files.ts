import type { MissedReplica } from '@flotilla/cluster/internal';
import { delay } from '@flotilla/runtime';
import { tenantName } from '../format/tenant-errors.js';
import type { TenantReplica } from '../replica/tenant-replica.js';
import type { ServedDatabase } from '../served-database.js';
import { leftFoldersOf } from '../split/files-of-vshards.js';
import { groupOf, type TenantMember } from '../tenant-member.js';

/** An erasure waits this long for the calls that are running, and looks this often (ms). */
const CLOSING_MS = { most: 30_000, pause: 20 };

/**
 * The WAL of an open tenant has no name, and keeps the rows that its commands have deleted. Resolves to the replicas
 * that still have such files, the pages that a backup needs, or the copies of a split.
 */
export async function closeFiles(
  { node, runtime, replicas }: TenantMember,
  databases: readonly ServedDatabase[],
  signal: AbortSignal,
): Promise<readonly MissedReplica[]> {
  const begun = runtime.now();
  const earlier = (): string[] => databases.flatMap((each) => each.runningSince(begun)).map(({ key }) => key);
  const splitting = (): TenantReplica[] =>
    replicas
      .all()
      .filter(({ files, directory }) => files.isWatched || leftFoldersOf(files, directory.store.splits).length > 0);
  const isClosing = (): boolean =>
    earlier().length + splitting().length > 0 || databases.some(({ runner }) => runner.isReleasing === true);
  for (const { runner } of databases) runner.release('');
  while (isClosing() && runtime.now() < begun + CLOSING_MS.most) await delay(runtime, CLOSING_MS.pause, signal);
  const running = [...earlier(), ...databases.flatMap(({ operations }) => operations.stuck.keys)].map((key) => ({
    group: groupOf(node, key),
    reason: `a call of ${tenantName(key)} is still running, and has its files open`,
  }));
  const keeping = replicas.all().filter(({ kept }) => !kept.isEmpty);
  return [
    ...running,
    ...splitting().map(({ group }) => ({ group, reason: 'a split still has second copies of its tenants' })),
    ...keeping.map(({ group }) => ({ group, reason: 'a running backup needs earlier pages of its tenants' })),
  ];
}
