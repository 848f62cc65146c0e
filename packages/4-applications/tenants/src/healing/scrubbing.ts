import { isFlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import { PAGE_BYTES } from '../format/page-sums.js';
import type { TenantMember } from '../tenant-member.js';
import { STEP_PAGES } from './file-reading.js';
import type { Mending } from './mending.js';

/** The pause before each pass, in ms, and the pace of a pass. They are those for a server's snapshots and its log. */
const PAUSE_MS = 600_000;
const BYTES_PER_SECOND = 1_048_576;
/** Opening a file costs about as much as reading this. */
const FILE_BYTES = 65_536;

/** Rereads all tenants again and again, so that damage is found while other copies are good. Resolves at the stop. */
export async function scrubTenants(member: TenantMember, mending: Mending): Promise<void> {
  const { node, runtime, replicas, signal } = member;
  const pace = (bytes: number): Promise<void> => delay(runtime, (1_000 * bytes) / BYTES_PER_SECOND, signal);
  const scrub = async (group: number): Promise<void> => {
    if (replicas.find(group)?.directory.isEmpty !== false) return;
    const replica = await replicas.caughtUp(node, group, signal);
    for (const [key, { pages }] of replica.directory.all()) {
      await mending.check(replica, key, pace).catch((error: unknown) => {
        // A file that cannot be opened must not keep the later ones from their check.
        if (!isFlotillaError(error, 'StorageFailed')) throw error;
        replica.files.doubt(key);
      });
      await pace(FILE_BYTES + Math.min(pages, STEP_PAGES) * PAGE_BYTES);
    }
  };
  while (!signal.aborted) {
    await Promise.allSettled([delay(runtime, PAUSE_MS, signal)]);
    // A replica that has gone, or that has no leader, waits for the next pass.
    for (const { group } of replicas.all()) if (!signal.aborted) await Promise.allSettled([scrub(group)]);
  }
}
