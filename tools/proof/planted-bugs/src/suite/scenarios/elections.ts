import { ONE_GROUP, type Scenario } from './scenario.js';
import { cutOff, leaderOf, rejoin, statusOf, until } from './steps.js';

/** Four voters are partitioned into two pairs. Neither pair may elect a leader. */
export const evenHalves: Scenario = {
  name: 'even-halves',
  source: 'Raft paper, section 5.2: a candidate needs the votes of a majority',
  seed: 1,
  plan: {
    nodes: 4,
    faultsMs: 8_000,
    config: { ...ONE_GROUP, replicationFactor: 4 },
    workload: { clients: 1, pauseMs: 500, keys: 1, valueBytes: 16 },
  },
  async play(cluster, wait) {
    const { names, network } = cluster;
    for (const one of names.slice(0, 2)) for (const other of names.slice(2)) network.disconnect(one, other);
    await wait(5_000);
    return undefined;
  },
};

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

/**
 * Thesis, section 9.6: a follower returns after it was cut off for many election timeouts. The leader must stay leader
 * in the same term.
 */
export const returningFollower: Scenario = {
  name: 'returning-follower',
  source: 'Thesis, section 9.6',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 40_000,
    config: ONE_GROUP,
    workload: { clients: 2, pauseMs: 100, keys: 2, valueBytes: 16 },
  },
  async play(cluster, wait) {
    await wait(2_000);
    const leader = await leaderOf(cluster, wait, 1);
    const follower = cluster.names.find((name) => name !== leader?.name);
    if (leader === undefined || follower === undefined) return 'group 1 has no leader';
    // Another node may lead group 0; this scenario is about group 1.
    const before = statusOf(leader, 1)?.term;
    cutOff(cluster, follower);
    await wait(15_000);
    rejoin(cluster, follower);
    await wait(5_000);
    const after = statusOf(leader, 1);
    if (after?.role === 'leader' && after.term === before) return undefined;
    return `${leader.name} led group 1 in term ${before}; after a follower returned it is ${after?.role} in term ${after?.term}`;
  },
};
