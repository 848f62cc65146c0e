import { ONE_GROUP, type Scenario } from './scenario.js';
import { leaderOf, statusOf, until } from './steps.js';

/**
 * A leader replicates proposals, but the acknowledgements are lost. Its successor commits them, so their outcome must
 * be reported as unknown.
 */
export const deposedWithProposals: Scenario = {
  name: 'deposed-with-proposals',
  source: 'RedisRaft: aborted requests that were applied',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 15_000,
    config: ONE_GROUP,
    workload: { clients: 6, pauseMs: 100, keys: 2, valueBytes: 16 },
  },
  async play(cluster, wait) {
    for (let round = 0; round < 4; round++) {
      await wait(1_500);
      const leader = await leaderOf(cluster, wait, 1);
      if (leader === undefined) return 'group 1 has no leader';
      const others = cluster.names.filter((name) => name !== leader.name);
      for (const name of others) cluster.network.cut(name, leader.name);
      await until(wait, 2_000, () => statusOf(leader, 1)?.role !== 'leader');
      for (const name of others) cluster.network.heal(name, leader.name);
    }
    return undefined;
  },
};
