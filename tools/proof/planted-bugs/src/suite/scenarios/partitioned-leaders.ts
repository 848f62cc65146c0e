import { ONE_GROUP, type Scenario } from './scenario.js';
import { cutOff, leaderOf, rejoin, statusOf, until } from './steps.js';

/**
 * Thesis, section 6.2: a leader can send but not receive. It must step down within a few election timeouts, so that its
 * clients look for another leader.
 */
export const deafLeader: Scenario = {
  name: 'deaf-leader',
  source: 'Thesis, section 6.2',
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
    if (leader === undefined) return 'group 1 has no leader';
    for (const name of cluster.names) if (name !== leader.name) cluster.network.cut(name, leader.name);
    const hasSteppedDown = await until(wait, 4_000, () => statusOf(leader, 1)?.role !== 'leader');
    for (const name of cluster.names) if (name !== leader.name) cluster.network.heal(name, leader.name);
    return hasSteppedDown
      ? undefined
      : `${leader.name} received nothing for 4 s, but still considers itself leader of group 1`;
  },
};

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

/**
 * Jepsen on etcd and Consul (2014) and on Redis-Raft: the leader is cut off from the other nodes, but not from clients,
 * which read values from it that were overwritten elsewhere.
 */
export const isolatedLeader: Scenario = {
  name: 'isolated-leader',
  source: 'RedisRaft #19; etcd and Consul without a quorum round, 2014',
  seed: 3,
  plan: {
    nodes: 3,
    faultsMs: 30_000,
    // Without the quorum check the isolated leader never notices by itself.
    config: { numGroups: 1, tickMs: 50, heartbeatMs: 50, electionTimeoutMs: 500, preVote: true, checkQuorum: false },
    workload: { clients: 4, pauseMs: 10, keys: 1, valueBytes: 16 },
  },
  async play(cluster, wait) {
    for (let round = 0; round < 4; round++) {
      const leader = await leaderOf(cluster, wait, 1);
      if (leader === undefined) return undefined;
      await wait(500);
      cutOff(cluster, leader.name);
      await wait(4_000);
      rejoin(cluster, leader.name);
      await wait(2_000);
    }
    return undefined;
  },
};

/**
 * Cloudflare, 2020, with three machines in a row: the leader is at one end and cannot be heard at the other. The
 * machine in the middle hears both and must keep following the leader.
 */
export const halfSeenLeader: Scenario = {
  name: 'half-seen-leader',
  source: 'Cloudflare, November 2020; thesis, section 4.2.3',
  seed: 2,
  plan: {
    nodes: 3,
    faultsMs: 40_000,
    config: ONE_GROUP,
    // There are few writes, so that the machine at the other end has a complete log and could be elected.
    workload: { clients: 1, pauseMs: 30_000, keys: 1, valueBytes: 16 },
  },
  async play(cluster, wait) {
    await wait(3_000);
    const leader = await leaderOf(cluster, wait, 1);
    const end = cluster.names.find((name) => name !== leader?.name);
    if (leader === undefined || end === undefined) return 'group 1 has no leader';
    const before = statusOf(leader, 1)?.term;
    cluster.network.disconnect(leader.name, end);
    await wait(20_000);
    const after = statusOf(leader, 1);
    cluster.network.reconnect(leader.name, end);
    if (after?.role === 'leader' && after.term === before) return undefined;
    return `${leader.name} led group 1 in term ${before} and reached a majority, but is now ${after?.role} in term ${after?.term}`;
  },
};

/**
 * The machine of a leader is suspended, and its clock stops too. When it resumes, another leader has committed entries,
 * although by its own clock no time has passed. It must not serve a read.
 */
export const frozenLeader: Scenario = {
  name: 'frozen-leader',
  source: 'Thesis, section 6.4.1; YugaByte: lease reads and clock skew',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 10_000,
    config: { ...ONE_GROUP, leaseReads: false },
    workload: { clients: 2, pauseMs: 100, keys: 1, valueBytes: 16 },
  },
  async play(cluster, wait) {
    await wait(1_000);
    const old = await leaderOf(cluster, wait, 1);
    if (old === undefined) return 'group 1 has no leader';
    const lastIndex = statusOf(old, 1)?.lastIndex ?? 0;
    cutOff(cluster, old.name);
    old.pause('stands-still');
    const others = [...cluster.nodes.values()].filter((node) => node !== old);
    const isOvertaken = await until(wait, 5_000, () =>
      others.some((node) => (statusOf(node, 1)?.commitIndex ?? 0) > lastIndex),
    );
    old.resume();
    cluster.background('read', old.node.readIndex(1));
    await wait(1_000);
    rejoin(cluster, old.name);
    return isOvertaken ? undefined : `nothing was committed while ${old.name} was suspended`;
  },
};
