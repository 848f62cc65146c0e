import { ONE_GROUP, type Scenario } from './scenario.js';
import { leaderOf, statusOf, until } from './steps.js';

/**
 * A follower starts with an empty disk and asks for its old id, as a configuration file with a fixed `nodeId` makes it
 * do. The cluster must refuse it. Machines of random runs have no fixed ids.
 */
export const wipedMemberReturns: Scenario = {
  name: 'wiped-member-returns',
  source: 'RedisRaft #17; dragonboat #256',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 20_000,
    config: ONE_GROUP,
    workload: { clients: 1, pauseMs: 200, keys: 1, valueBytes: 16 },
  },
  async play(cluster, wait) {
    await wait(2_000);
    const leaders = [await leaderOf(cluster, wait, 0), await leaderOf(cluster, wait, 1)];
    const follower = [...cluster.nodes.values()].find((node) => !leaders.includes(node));
    const nodeId = follower?.nodeId;
    if (follower === undefined || nodeId === undefined) return 'no machine follows in both groups';
    follower.kill();
    const wiped = cluster.startWithoutDisk(follower.name, { nodeId, existingCluster: true });
    const isVoter = (): boolean => statusOf(wiped, 1)?.confState.voters.includes(nodeId) === true;
    await until(wait, 10_000, () => wiped.failure !== undefined || isVoter());
    const votes = isVoter();
    cluster.returnDisk(follower.name);
    await follower.start();
    return votes ? `${follower.name} votes as node ${nodeId} again, although it lost its disk` : undefined;
  },
};
