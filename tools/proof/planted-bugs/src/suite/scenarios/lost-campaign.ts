import { ONE_GROUP, type Scenario } from './scenario.js';
import { cutOff, leaderOf, rejoin, statusOf, until } from './steps.js';

/**
 * A follower is told to campaign and increases its term, but its vote requests are lost. Once its answers arrive, the
 * leader must step down; otherwise the follower would never follow again.
 */
export const lostCampaign: Scenario = {
  name: 'lost-campaign',
  source: 'etcd/raft: an answer with a higher term deposes the leader',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 10_000,
    config: ONE_GROUP,
    workload: { clients: 2, pauseMs: 100, keys: 2, valueBytes: 16 },
  },
  async play(cluster, wait) {
    await wait(2_000);
    const leader = await leaderOf(cluster, wait, 1);
    const target = [...cluster.nodes.values()].find(({ name }) => name !== leader?.name);
    if (leader === undefined || target?.nodeId === undefined) return 'group 1 has no leader';
    cluster.background('transfer', leader.node.transfer(1, target.nodeId));
    const campaigns = await until(wait, 1_000, () => statusOf(target, 1)?.role === 'candidate');
    if (!campaigns) return `${target.name} does not campaign`;
    cutOff(cluster, target.name);
    await wait(2_000);
    rejoin(cluster, target.name);
    await wait(4_000);
    return undefined;
  },
};
