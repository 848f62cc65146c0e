import { putEntry } from './kv-operations.js';
import { ONE_GROUP, type Scenario } from './scenario.js';
import { leaderOf, statusOf, until } from './steps.js';

/**
 * The appends of a leader to one follower are held back, and arrive after that follower has entered a later term. It
 * must reject them.
 */
export const lateAppends: Scenario = {
  name: 'late-appends',
  source: 'Raft paper, figure 2, AppendEntries rule 1',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 6_000,
    config: ONE_GROUP,
    workload: { clients: 1, pauseMs: 200, keys: 1, valueBytes: 16 },
  },
  async play(cluster, wait) {
    await wait(1_000);
    const old = await leaderOf(cluster, wait, 1);
    const [late, next] = [...cluster.nodes.values()].filter((node) => node !== old);
    if (old === undefined || late === undefined || next?.nodeId === undefined) return 'group 1 has no leader';
    const term = statusOf(old, 1)?.term ?? 0;
    cluster.network.clog(old.name, late.name);
    await old.node.proposeToGroup(1, putEntry('late', 'held back'));
    cluster.background('transfer', old.node.transfer(1, next.nodeId));
    const isLater = await until(wait, 1_000, () => (statusOf(late, 1)?.term ?? 0) > term);
    cluster.network.release(old.name, late.name);
    return isLater ? undefined : `${late.name} stays in term ${term}`;
  },
};
