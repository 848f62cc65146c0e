import { ONE_GROUP, type Scenario } from './scenario.js';
import { leaderOf, statusOf, until } from './steps.js';

/** Without any fault, a transfer must succeed, although the other voters still hear the leader. */
export const healthyTransfer: Scenario = {
  name: 'healthy-transfer',
  source: 'canonical/raft #203; thesis, section 3.10',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 6_000,
    config: ONE_GROUP,
    workload: { clients: 1, pauseMs: 200, keys: 1, valueBytes: 16 },
  },
  async play(cluster, wait) {
    await wait(2_000);
    const leader = await leaderOf(cluster, wait, 1);
    const target = [...cluster.nodes.values()].find(({ name }) => name !== leader?.name);
    if (leader === undefined || target?.nodeId === undefined) return 'group 1 has no leader';
    cluster.background('transfer', leader.node.transfer(1, target.nodeId));
    const leads = await until(wait, ONE_GROUP.electionTimeoutMs, () => statusOf(target, 1)?.role === 'leader');
    return leads ? undefined : `${target.name} does not lead group 1 an election timeout after the transfer`;
  },
};
