import type { SimulatedNode } from '@flotilla/simulator';
import { expect, hasLearner, hasUnapplied, idOf, isLogWrite, progressOf, statusOf } from './scenario-run.js';
import type { Scenario, Scenarios } from './scenario.js';

const FOUR_COMPUTERS: Pick<Scenario, 'nodes' | 'config'> = { nodes: 4, config: { replicationFactor: 3 } };

export const MEMBERSHIP_SCENARIOS: Scenarios = {
  // etcd/raft #456, #469: a follower knows that a membership change is committed, but cannot apply it because its disk
  // hangs. It must not campaign with the old configuration.
  'change-on-a-hung-disk': {
    ...FOUR_COMPUTERS,
    faultsMs: 40_000,
    workload: { clients: 1, pauseMs: 300 },
    async play(run) {
      const { leader, leaving, staying: hung, spare } = await run.replacement(2_000);
      run.hangDisk(hung, isLogWrite);
      run.replace(leaving, spare);
      const isAdded = (): boolean =>
        hasLearner(leader, spare) || statusOf(leader)?.members.includes(idOf(spare)) === true;
      if (!(await run.until(4_000, () => isAdded() && hasUnapplied(hung)))) return;
      run.cutOff(hung);
      const campaigned = await run.until(3_000, () => statusOf(hung)?.role.includes('candidate') === true);
      run.rejoin(hung);
      expect(!campaigned, `${hung.name} campaigned although it had not applied a committed membership change`);
    },
  },

  // etcd #12136: one voter is replaced by another. All followers have entered the joint configuration, but the leader
  // has not, as its disk hangs. It therefore cannot propose to leave it, and is then lost. Its successor must do that.
  'joint-leader-lost': {
    ...FOUR_COMPUTERS,
    faultsMs: 60_000,
    workload: { clients: 1, pauseMs: 200 },
    async play(run) {
      const { leader, leaving, staying, spare } = await run.replacement(2_000);
      run.replace(leaving, spare);
      await run.expectWithin(10_000, () => hasLearner(leader, spare), 'the leader did not add a learner');
      run.hangDisk(leader, isLogWrite);
      const areJoint = (): boolean => [leaving, staying, spare].every(isJoint);
      await run.expectWithin(3_000, areJoint, 'the followers did not enter the joint configuration');
      leader.powerCut('none');
      run.releaseDisks();
      await run.wait(5_000);
      await leader.start();
    },
  },

  // Raft paper, section 6: one voter is replaced by another. During the joint configuration, the leader and the leaving
  // voter are lost. The remaining two are a majority of the new configuration only and must not elect a leader.
  'joint-without-the-old-half': {
    ...FOUR_COMPUTERS,
    faultsMs: 90_000,
    workload: { clients: 1, pauseMs: 200 },
    async play(run) {
      for (let round = 0; round < 3; round++) {
        const { leader, leaving, staying, spare } = await run.replacement(2_000);
        run.replace(leaving, spare);
        if (await run.until(10_000, () => isJoint(staying) && isJoint(spare))) {
          run.cutOff(leader, leaving);
          await run.wait(4_000);
        }
        run.rejoin(...run.computers);
        await run.wait(12_000);
      }
    },
  },

  // While a node joins, it is added to a group as a learner. When it learns of this, its catalog hangs until it is a
  // voter, and then the node loses power. Everything that it had acknowledged must still be there, because the
  // catalog is saved before the first record of a group.
  'crash-while-a-replica-opens': {
    faultsMs: 60_000,
    config: { replicationFactor: 3 },
    workload: { clients: 1, pauseMs: 300 },
    async play(run) {
      const { leader, follower } = await run.roles(2_000);
      const joining = run.cluster.addComputer();
      await joining.start();
      // The node has received its answer. It can be reached, but cannot say yet that it is ready.
      await run.expectWithin(10_000, () => joining.running?.clusterId !== undefined, 'the node did not join');
      run.hangDisk(joining, () => true);
      run.replace(follower, joining);
      await run.expectWithin(15_000, () => hasLearner(leader, joining), 'the joining node was not added to the group');
      run.releaseDisks();
      // Its earlier groups are in the catalog by then, and it has not been asked yet to open the new one.
      await run.wait(30);
      run.hangDisk(joining, ({ path }) => path.includes('catalog'));
      await run.wait(8_000);
      const isVoter = statusOf(leader)?.members.includes(idOf(joining)) === true;
      joining.powerCut('none');
      run.releaseDisks();
      await run.wait(1_000);
      // The others would heal a lost replica, and so hide the loss.
      run.cutOff(joining);
      await joining.start();
      await run.wait(2_000);
      expect(!isVoter || progressOf(joining, 'lastIndex') > 0, 'a voter has lost its log in a power cut');
      run.rejoin(joining);
      await run.wait(5_000);
    },
  },

  // RedisRaft #17; dragonboat #256. A follower starts with an empty disk and asks for its old id, as a configuration
  // file with a fixed `nodeId` makes it do. The cluster must refuse it. Computers of random runs have no fixed ids.
  'wiped-member-returns': {
    faultsMs: 20_000,
    workload: { clients: 1, pauseMs: 200, keys: 1 },
    async play(run) {
      const { leader } = await run.roles(2_000);
      const [follower] = run.except(leader, await run.leader(run.computers, 0));
      expect(follower !== undefined, 'no computer follows in both groups');
      const nodeId = idOf(follower);
      follower.kill();
      const wiped = run.cluster.startWithoutDisk(follower.name, { nodeId, existingCluster: true });
      const isVoter = (): boolean => statusOf(wiped)?.confState.voters.includes(nodeId) === true;
      await run.until(10_000, () => wiped.failure !== undefined || isVoter());
      const votes = isVoter();
      run.cluster.returnDisk(follower.name);
      await follower.start();
      expect(!votes, `${follower.name} votes as node ${nodeId} again, although it lost its disk`);
    },
  },
};

function isJoint(computer: SimulatedNode): boolean {
  return (statusOf(computer)?.confState.votersOutgoing.length ?? 0) > 0;
}
