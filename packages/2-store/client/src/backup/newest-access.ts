import { fromHex } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import { emptyAccess, FeatureLevel } from '@flotilla/protocol/internal';
import type { NodeAnswer } from '../admin/admin-api.js';
import { callerOf } from '../admin/flotilla-admin.js';
import type { BackupContext } from './backup-source.js';

/**
 * The newest token keys and revocations that any server knows: one that is cut off may have missed a revocation.
 * Undefined if the servers run release 0.3, which cannot hand them out.
 */
export async function newestAccess(
  { client, timeoutMs, signal }: BackupContext,
  answers: readonly NodeAnswer[],
): Promise<Uint8Array | undefined> {
  const servers = answers
    .filter((each) => each.reachable)
    .filter(({ report }) => report.clusterId === client.clusterId);
  if (servers.every(({ report }) => (report.clusterLevel ?? 1) < FeatureLevel.accessState)) return emptyAccess();
  const results = await Promise.allSettled(
    servers.map(({ endpoint }) => callerOf(client.admin).callAt(endpoint, 'accessExport', {}, { timeoutMs, signal })),
  );
  const [newest] = results
    .filter((each) => each.status === 'fulfilled')
    .sort((a, b) => b.value.version - a.value.version);
  if (newest !== undefined) return fromHex(newest.value.state);
  const failures = results.filter((each) => each.status === 'rejected');
  if (failures.some(({ reason }) => isFlotillaError(reason, 'IncompatibleVersion'))) return undefined;
  throw failures[0]?.reason;
}
