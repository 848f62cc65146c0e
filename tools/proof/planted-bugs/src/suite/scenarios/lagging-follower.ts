import { ONE_GROUP, type Scenario } from './scenario.js';
import { leaderOf, statusOf, until } from './steps.js';

/**
 * A follower returns with a long backlog, which reaches it through a small window. It must catch up while clients keep
 * writing, and a linearizable read on it must wait for that.
 */
export const laggingFollower: Scenario = {
  name: 'lagging-follower',
  source: 'Thesis, sections 6.4 and 10.2.2; RedisRaft #18',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 15_000,
    config: {
      ...ONE_GROUP,
      compaction: { entries: 100_000 },
      limits: { messageBytesMax: 256, inflightMessagesMax: 2 },
    },
    workload: { clients: 4, pauseMs: 50, keys: 2, valueBytes: 16 },
  },
  async play(cluster, wait) {
    const leader = await leaderOf(cluster, wait, 1);
    const follower = [...cluster.nodes.values()].find((node) => node !== leader);
    if (leader === undefined || follower === undefined) return 'group 1 has no leader';
    follower.kill();
    await wait(6_000);
    const committed = statusOf(leader, 1)?.commitIndex ?? 0;
    await follower.start();
    const applied = (): number => statusOf(follower, 1)?.appliedIndex ?? 0;
    await until(wait, 3_000, () => statusOf(follower, 1)?.leader === leader.nodeId);
    if (applied() >= committed) return `${follower.name} does not lag`;
    let servedAt: number | undefined;
    const read = follower.node.readIndex(1).then(() => (servedAt = applied()));
    cluster.background('read', read);
    await until(wait, 4_000, () => servedAt !== undefined);
    if (servedAt === undefined) return `${follower.name} does not catch up and serve a read within 4 s`;
    return servedAt >= committed
      ? undefined
      : `${follower.name} serves a read at index ${servedAt}, but ${committed} was committed`;
  },
};
