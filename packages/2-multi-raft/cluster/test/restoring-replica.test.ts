import { utf8Encode } from '@flotilla/bytes/internal';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { SessionStateMachine } from '../src/index.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

const COMMAND = encodeSessionEnvelope({ kind: 'bare', command: utf8Encode('0') });

/** Three nodes with one data group. The first restore lasts until `endRestore`. */
async function started() {
  const restored = Promise.withResolvers<void>();
  let restores = 0;
  const world = new ClusterWorld({
    config: { numGroups: 1, rebalanceIntervalMs: 0, compaction: { entries: 10 } },
    wrap: (machine) => {
      const restore = machine.restore.bind(machine);
      machine.restore = (chunks) => (restores++ === 0 ? restored.promise.then(() => restore(chunks)) : restore(chunks));
      return new SessionStateMachine(machine);
    },
  });
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.until(() => world.settled(3) && nodes.every(({ node }) => node.mayUse(2)));
  const leader = world.leader(1) as ClusterWorldNode;
  const follower = nodes.find((node) => node !== leader) as ClusterWorldNode;
  const propose = (deadlineMs?: number) => world.settle(leader.node.proposeToGroup(1, COMMAND), deadlineMs);
  const fillLog = async () => {
    for (let count = 0; count < 50; count++) await propose();
  };
  return { world, leader, follower, propose, fillLog, endRestore: restored.resolve };
}

/** The follower has the whole log, and still restores a snapshot. */
async function withRestoringVoter() {
  const cluster = await started();
  const { world, follower } = cluster;
  follower.crash();
  await cluster.fillLog();
  await follower.start();
  await world.allReady(follower);
  await world.virtual.advance(1_000);
  expect(follower.node.groupStatus(1).appliedIndex).toBeLessThan(50);
  return cluster;
}

/** A fourth node is to replace the follower. It has the whole log, and still restores a snapshot. */
async function withRestoringLearner() {
  const cluster = await started();
  const { world, leader, follower } = cluster;
  await cluster.fillLog();
  const learner = world.node('d');
  await learner.start({ seeds: [leader.address] });
  await world.allReady(learner);
  const [oldId, newId] = [follower.node.nodeId, learner.node.nodeId];
  // Tests watch the voters instead. The call also waits for group 0, and may still run when a test ends.
  leader.node.members.replace(oldId, newId).catch(() => undefined);
  await world.virtual.advance(20_000);
  const voters = () => leader.node.routing().groups.get(1)?.voters ?? [];
  expect(leader.node.routing().groups.get(1)?.learners).toEqual([newId]);
  expect(voters()).toContain(oldId);
  return { ...cluster, learner, isReplaced: () => voters().includes(newId) && !voters().includes(oldId) };
}

test('a leader keeps serving until its successor has restored its snapshot', async () => {
  const { world, leader, follower: successor, propose, endRestore } = await withRestoringVoter();
  for (const { node } of [leader, successor]) {
    await expect(world.settle(node.transfer(1, successor.node.nodeId))).rejects.toMatchObject({ code: 'Timeout' });
  }

  const transfer = leader.node.transfer(1, successor.node.nodeId);
  await world.virtual.advance(100);
  await propose(50);
  endRestore();
  await world.settle(transfer);
  expect(world.leader(1)).toBe(successor);
  expect(successor.machines.get(1)?.texts.length).toBe(51);
});

test('a live voter stays until its replacement has restored its snapshot', async () => {
  const { world, learner, endRestore, isReplaced } = await withRestoringLearner();
  endRestore();
  await world.until(isReplaced);
  expect(learner.machines.get(1)?.texts.length).toBe(50);
});

test('a dead voter is replaced while its replacement is still restoring its snapshot', async () => {
  const { world, follower, learner, isReplaced } = await withRestoringLearner();
  follower.crash();
  await world.until(isReplaced);
  expect(learner.machines.get(1)?.texts).toEqual([]);
});

test('a group forks only after its voters have restored their snapshots, so none needs a snapshot of the child', async () => {
  const { world, leader, endRestore } = await withRestoringVoter();
  const split = leader.node.split(1);
  await world.virtual.advance(2_000);
  endRestore();
  await world.settle(split);
  await world.virtual.advance(1_000);
  expect(leader.eventsNamed('snapshot.sent').filter(({ group }) => group === 2)).toEqual([]);
  expect(world.leader(2)).toBe(leader);
});

test('a restore that never finishes delays a split but does not block it', async () => {
  const { world, leader } = await withRestoringVoter();
  expect(await world.settle(leader.node.split(1), 10_000)).toMatchObject({ child: 2 });
});
