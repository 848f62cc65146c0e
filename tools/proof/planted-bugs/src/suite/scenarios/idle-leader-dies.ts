import { ONE_GROUP, type Scenario } from './scenario.js';
import { replacementIn, statusOf, until } from './steps.js';

/** Shorter than the pause of the leader balancer after a node has returned (virtual ms). */
const RESTART_MS = 400;
const RESTARTS_MAX = 20;

/**
 * In an idle group no timers run. Its leader loses power silently and must be replaced. Two other things would wake the
 * followers too, and are prevented: requests of clients, and the leader balancer.
 */
export const idleLeaderDies: Scenario = {
  name: 'idle-leader-dies',
  source: 'CockroachDB: quiesced replicas whose leader died',
  seed: 1,
  plan: {
    nodes: 4,
    faultsMs: 35_000,
    config: { ...ONE_GROUP, replicationFactor: 3, leaseReads: false },
    workload: { clients: 1, pauseMs: 8_000, keys: 1, valueBytes: 16 },
  },
  async play(cluster, wait) {
    const { names, network } = cluster;
    // Afterwards the machines reach each other, but no client reaches them.
    for (const name of names) network.isolate(name);
    for (const from of names) for (const to of names) if (from !== to) network.heal(from, to);
    const machines = await replacementIn(cluster, wait, 1);
    if (machines === undefined) return 'group 1 does not have three voters and a spare machine';
    const { leader, leaving, staying, coming: spare } = machines;
    const followers = [leaving, staying];
    const isAsleep = (): boolean => followers.every((node) => statusOf(node, 1)?.quiescent === true);
    if (!(await until(wait, 20_000, isAsleep))) return 'group 1 does not fall asleep';
    leader.powerCut('all');
    const isReplaced = (): boolean => followers.some((node) => statusOf(node, 1)?.role === 'leader');
    // The balancer pauses as long as a machine keeps restarting.
    for (let restarts = 0; restarts < RESTARTS_MAX && !isReplaced(); restarts++) {
      spare.kill();
      await spare.start();
      await wait(RESTART_MS);
    }
    network.restore();
    return isReplaced() ? undefined : `${leader.name} died while group 1 was idle, and there is no new leader`;
  },
};
