import type { SimulatedCluster, SimulatedNode } from '@flotilla/simulator';
import { ONE_GROUP, type Scenario } from './scenario.js';
import { cutOff, leaderOf, rejoin, statusOf, until, type Wait } from './steps.js';

const GROUP = 1;

/** A follower's read of a snapshot hangs. It falls behind again and receives a newer one. Then the read ends. */
export const snapshotDuringARestore: Scenario = {
  name: 'snapshot-during-a-restore',
  source: 'the state of a replica never goes back',
  seed: 1,
  plan: {
    nodes: 3,
    faultsMs: 30_000,
    config: { ...ONE_GROUP, compaction: { entries: 2 } },
    workload: { clients: 3, pauseMs: 30, keys: 10, valueBytes: 16 },
  },
  async play(cluster, wait) {
    await wait(2_000);
    const leader = await leaderOf(cluster, wait, GROUP);
    const slow = [...cluster.nodes.values()].find(({ name }) => name !== leader?.name);
    if (leader === undefined || slow === undefined) return 'group 1 has no leader';
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    let isHeld = false;
    slow.disk.onCall = ({ operation, path }) => {
      if (isHeld || operation !== 'readAt' || !path.endsWith('.snapshot')) return undefined;
      isHeld = true;
      return { kind: 'wait', until: released };
    };
    await fallBehind(cluster, wait, slow);
    if (!(await until(wait, 1_000, () => isHeld))) return 'no snapshot was read';
    const first = statusOf(slow, GROUP)?.firstIndex;
    await fallBehind(cluster, wait, slow);
    const isReplaced = statusOf(slow, GROUP)?.firstIndex !== first;
    slow.disk.onCall = undefined;
    release();
    await wait(3_000);
    return isReplaced ? undefined : 'no second snapshot arrived';
  },
};

async function fallBehind(cluster: SimulatedCluster, wait: Wait, { name }: SimulatedNode): Promise<void> {
  cutOff(cluster, name);
  await wait(3_000);
  rejoin(cluster, name);
  await wait(5_000);
}
