import type { MissedReplica } from '@flotilla/cluster/internal';
import { delay } from '@flotilla/runtime';
import { tenantName } from '../format/tenant-errors.js';
import type { ServedDatabase } from '../served-database.js';
import { groupOf, type TenantMember } from '../tenant-member.js';

/** An erasure waits this long for the calls that are running, and looks this often (ms). */
const CLOSING_MS = { most: 30_000, pause: 20 };

/**
 * The WAL of an open tenant has no name, and keeps the rows that its commands have deleted. Resolves to the replicas
 * that still have such files, or the pages that a backup needs.
 */
export async function closeFiles(
  { node, runtime, replicas }: TenantMember,
  databases: readonly ServedDatabase[],
  signal: AbortSignal,
): Promise<readonly MissedReplica[]> {
  const begun = runtime.now();
  const earlier = (): string[] => databases.flatMap((each) => each.runningSince(begun)).map(({ key }) => key);
  const isClosing = (): boolean => earlier().length > 0 || databases.some(({ runner }) => runner.isReleasing === true);
  for (const { runner } of databases) runner.release('');
  while (isClosing() && runtime.now() < begun + CLOSING_MS.most) await delay(runtime, CLOSING_MS.pause, signal);
  const running = [...earlier(), ...databases.flatMap(({ operations }) => operations.stuck.keys)].map((key) => ({
    group: groupOf(node, key),
    reason: `a call of ${tenantName(key)} is still running, and has its files open`,
  }));
  const keeping = replicas.all().filter(({ kept }) => !kept.isEmpty);
  return [
    ...running,
    ...keeping.map(({ group }) => ({ group, reason: 'a running backup needs earlier pages of its tenants' })),
  ];
}
