import { utf8Encode } from '@flotilla/bytes';
import { vshardOfKey } from '@flotilla/routing';
import { ONE_GROUP, type Scenario } from './scenario.js';
import { leaderOf } from './steps.js';

/**
 * Busy vShards are split out one by one. In every second round the answers of the parent's leader are delayed, so that
 * clients retry at the child what the parent has applied.
 */
export const splitsUnderLoad: Scenario = {
  name: 'splits-under-load',
  source: 'docs/splits.md',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 16_000,
    config: { ...ONE_GROUP, splitRequestsPerSecond: 0 },
    workload: { clients: 10, pauseMs: 20, keys: 5, valueBytes: 16 },
  },
  async play(cluster, wait) {
    const clients = Array.from({ length: 10 }, (_, at) => `client${at + 1}`);
    await wait(1_500);
    for (const [round, key] of ['key 0', 'key 1', 'key 2', 'key 3', 'key 4', '{lock/job}'].entries()) {
      const leader = await leaderOf(cluster, wait, 1);
      if (leader === undefined) return undefined;
      const delayed = round % 2 === 1 ? clients : [];
      for (const client of delayed) cluster.network.clog(leader.name, client);
      // The parent applies the next request of each client before it forks.
      if (delayed.length > 0) await wait(100);
      cluster.background('split', leader.node.split(1, { vshards: [vshardOfKey(utf8Encode(key))] }));
      await wait(100);
      // With another leader, the retries are answered.
      const child = cluster.groups.at(-1) ?? 0;
      cluster.background('transfer', leader.node.transfer(child, ((leader.nodeId ?? 0) % 3) + 1));
      await wait(delayed.length === 0 ? 400 : 2_500);
      for (const client of delayed) cluster.network.release(leader.name, client);
      await wait(500);
    }
    return undefined;
  },
};
