import { ONE_GROUP, type Scenario } from './scenario.js';
import { cutOff, leaderOf, rejoin, statusOf, until } from './steps.js';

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
