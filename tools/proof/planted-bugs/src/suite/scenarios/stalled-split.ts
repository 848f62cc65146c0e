import type { SimulatedCluster, SimulatedNode } from '@flotilla/simulator';
import { ONE_GROUP, type Scenario } from './scenario.js';
import type { Wait } from './steps.js';

const PLAN: Scenario['plan'] = {
  nodes: 3,
  faultsMs: 15_000,
  config: { ...ONE_GROUP, numGroups: 2, splitRequestsPerSecond: 0 },
  workload: { clients: 1, pauseMs: 300, keys: 5, valueBytes: 16 },
};

/** Splits group 1, while these machines cannot write the child's snapshot. Resolves to a function that lets them. */
async function stallSplit(
  cluster: SimulatedCluster,
  wait: Wait,
  machines: readonly SimulatedNode[],
): Promise<() => void> {
  const { promise: until, resolve } = Promise.withResolvers<void>();
  for (const { disk } of machines) {
    disk.onCall = ({ path }) => (path.includes('snapshots/3-') ? { kind: 'wait', until } : undefined);
  }
  cluster.background('split', cluster.admin.split(1));
  await wait(1_000);
  return () => {
    for (const { disk } of machines) disk.onCall = undefined;
    resolve();
  };
}

/** The parent takes a snapshot after its fork, and the power fails before any disk has the child. */
export const powerCutInASplit: Scenario = {
  name: 'power-cut-in-a-split',
  source: 'docs/splits.md',
  seed: 1,
  plan: PLAN,
  async play(cluster, wait) {
    await wait(3_000);
    const machines = [...cluster.nodes.values()];
    const resume = await stallSplit(cluster, wait, machines);
    for (const { node } of machines) await node.snapshotNow(1);
    for (const machine of machines) machine.powerCut('none');
    resume();
    await cluster.start();
    return undefined;
  },
};

/** A node joins, so that replicas should move, while a child cannot elect its first leader. */
export const joinDuringAnElection: Scenario = {
  name: 'join-during-an-election',
  source: 'docs/growing.md',
  seed: 1,
  plan: PLAN,
  async play(cluster, wait) {
    await wait(3_000);
    const followers = [...cluster.nodes.values()].filter((machine) => machine !== cluster.leader(0));
    const resume = await stallSplit(cluster, wait, followers);
    await cluster.addMachine().start();
    await wait(5_000);
    resume();
    return undefined;
  },
};
