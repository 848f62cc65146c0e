import type { SimulatedCluster } from '@flotilla/simulator';
import { ONE_GROUP, type Scenario } from './scenario.js';
import { replacementIn, statusOf, until, type Wait } from './steps.js';

const GROUP = 1;

/**
 * One voter is replaced by another. All followers have entered the joint configuration, but the leader has not, as its
 * disk hangs. It therefore cannot propose to leave it, and is then lost. Its successor must do that.
 */
export const jointLeaderLost: Scenario = {
  name: 'joint-leader-lost',
  source: 'etcd #12136',
  seed: 1,
  plan: {
    nodes: 4,
    faultsMs: 60_000,
    config: {
      ...ONE_GROUP,
      replicationFactor: 3,
    },
    workload: { clients: 1, pauseMs: 200, keys: 2, valueBytes: 16 },
  },
  async play(cluster, wait) {
    await wait(2_000);
    return oneReplacement(cluster, wait);
  },
};

async function oneReplacement(cluster: SimulatedCluster, wait: Wait): Promise<string | undefined> {
  const parts = await replacementIn(cluster, wait, GROUP);
  if (parts === undefined) return 'group 1 has no leader with two followers, or there is no node to add';
  const { leader, leaving, staying, coming } = parts;
  const id = coming.nodeId;
  cluster.background('replacement', cluster.admin.members.replace(leaving.nodeId, id));
  if (!(await until(wait, 10_000, () => statusOf(leader, GROUP)?.learners.includes(id) === true))) {
    return 'the leader did not add the new node as a learner';
  }
  leader.disk.onCall = ({ operation, path }) =>
    operation === 'writeAt' && path.includes('segment-')
      ? { kind: 'wait', until: new Promise(() => undefined) }
      : undefined;
  const isJoint = (): boolean =>
    [leaving, staying, coming].every((node) => (statusOf(node, GROUP)?.confState.votersOutgoing.length ?? 0) > 0);
  const came = await until(wait, 3_000, isJoint);
  leader.powerCut('none');
  leader.disk.onCall = undefined;
  await wait(5_000);
  await leader.start();
  return came ? undefined : 'the followers did not enter the joint configuration';
}
