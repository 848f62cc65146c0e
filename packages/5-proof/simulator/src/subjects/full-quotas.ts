import { delay } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

/** Less than any store with a key takes. */
const QUOTA_BYTES = 4_096;
/** The longest times with room and without, in virtual ms. */
const ROOM_MS_MAX = 30_000;
const FULL_MS_MAX = 15_000;

/** Now and then lowers the quota of one node or of all below their data, until the signal aborts. */
export async function fillQuotas(cluster: SimulatedCluster, prng: Prng, signal: AbortSignal): Promise<void> {
  const pause = (maxMs: number): Promise<void> =>
    delay(cluster.director, prng.integer(1, maxMs), signal).catch(() => undefined);
  for (await pause(ROOM_MS_MAX); !signal.aborted; await pause(ROOM_MS_MAX)) {
    const all = [...cluster.nodes.values()];
    const full = prng.chance(0.5) ? all : [prng.pick(all)];
    cluster.story.note(`full quota: ${full.map(({ name }) => name).join(' ')}`);
    for (const node of full) node.setQuota(QUOTA_BYTES);
    await pause(FULL_MS_MAX);
    for (const node of full) node.setQuota(undefined);
    cluster.story.note('all quotas have room');
  }
}
