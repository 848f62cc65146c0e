import { connectKvClient, type SimulatedCluster, type SimulatedNode } from '@flotilla/simulator';
import { putEntry } from './kv-operations.js';
import { ONE_GROUP, type Scenario } from './scenario.js';
import { leaderOf, until } from './steps.js';

const READER = 'reader';

/**
 * A follower serves a stale read and restarts. The commit index on its disk is older than what it had applied, so it
 * must refuse stale reads until it has heard from the leader.
 */
export const staleReadAfterARestart: Scenario = {
  name: 'stale-read-after-a-restart',
  source: 'RedisRaft #18; etcd #3879',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 15_000,
    config: { ...ONE_GROUP, compaction: { entries: 100_000 } },
    // Any later write would carry the commit index to the disk.
    workload: { clients: 0 },
  },
  async play(cluster, wait) {
    const leader = await leaderOf(cluster, wait, 1);
    const [follower, third] = [...cluster.nodes.values()].filter((node) => node !== leader);
    if (leader === undefined || follower === undefined || third?.nodeId === undefined) return 'group 1 has no leader';
    // A node serves clients only after it has heard from the leader of group 0, so that must be another machine.
    if (cluster.leader(0) !== third) await cluster.admin.transfer(0, third.nodeId);
    for (const name of cluster.names) if (name !== follower.name) cluster.network.disconnect(READER, name);
    await leader.node.proposeToGroup(1, putEntry('key', 'written'));
    await wait(200);
    const before = await staleRead(cluster, follower);
    follower.kill();
    cluster.network.disconnect(follower.name, leader.name);
    await follower.start();
    await until(wait, 1_500, () => follower.running?.lifecycle.phase === 'ready');
    const after = await staleRead(cluster, follower);
    cluster.network.reconnect(follower.name, leader.name);
    const holds = before === 'written' && (after === 'written' || after === 'refused');
    return holds
      ? undefined
      : `a stale read on ${follower.name} gave '${before}' before its restart, and then '${after}'`;
  },
};

/** Reads with a new client, since an old one would still be waiting to reconnect. */
async function staleRead(cluster: SimulatedCluster, node: SimulatedNode): Promise<string> {
  const client = await connectKvClient(cluster, READER, [node.address]);
  try {
    return (await client.get('key', { consistency: 'stale', timeoutMs: 500 }))?.text() ?? 'nothing';
  } catch {
    return 'refused';
  } finally {
    await client.close();
  }
}
