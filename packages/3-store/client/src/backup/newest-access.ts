import { notReady } from '@flotilla/errors/internal';
import { fromHex } from '@flotilla/bytes/internal';
import type { NodeAnswer } from '../admin/admin-api.js';
import { callToolAt } from '../admin/admin-caller.js';
import { callerOf } from '../admin/flotilla-admin.js';
import type { BackupContext } from './backup-source.js';

/**
 * The newest token keys and revocations that any server knows: one that is cut off may have missed a revocation.
 */
export async function newestAccess(
  { client, timeoutMs, signal }: BackupContext,
  answers: readonly NodeAnswer[],
): Promise<Uint8Array> {
  const servers = answers
    .filter((each) => each.reachable)
    .filter(({ report }) => report.clusterId === client.clusterId);
  const results = await Promise.allSettled(
    servers.map(({ endpoint }) =>
      callToolAt(callerOf(client.admin), endpoint, 'accessExport', {}, { timeoutMs, signal }),
    ),
  );
  const [newest] = results
    .filter((each) => each.status === 'fulfilled')
    .sort((a, b) => b.value.version - a.value.version);
  if (newest !== undefined) return fromHex(newest.value.state);
  throw results.find((each) => each.status === 'rejected')?.reason ?? notReady('no server of the cluster answers');
}
