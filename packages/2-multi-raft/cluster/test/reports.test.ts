import { expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

function hasLeader({ node }: ClusterWorldNode, group: number): number | undefined {
  const family = [...node.metrics].find(({ name }) => name === 'flotilla_group_has_leader');
  return family?.samples.find(({ labels }) => labels['group'] === String(group))?.value;
}

test('nodes without a replica report that all replicas of a group are down, and report its leader when it returns', async () => {
  const world = new ClusterWorld({ config: { numGroups: 1, replicationFactor: 1, rebalanceIntervalMs: 0 } });
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.until(() => world.settled(1) && nodes.every(({ node }) => node.groupStatus(0).members.length === 3));
  // Group 0 leaves its joint configuration, which needs the first node.
  await world.virtual.advance(5_000);
  const holder = world.leader(1) as ClusterWorldNode;
  const { nodeId } = holder.node;
  const other = nodes.find((node) => node !== holder) as ClusterWorldNode;
  const leader = () => other.node.status().otherGroups?.[0]?.leader;
  await world.until(() => leader() === nodeId);
  expect(hasLeader(other, 1)).toBeUndefined();

  holder.crash();
  await world.until(() => hasLeader(other, 1) === 0);
  expect(leader()).toBe(0);
  expect(other.node.status().peers.find(({ id }) => id === nodeId)?.alive).toBe(false);
  await world.until(() => other.node.readiness().every(({ ok }) => ok));

  await holder.start();
  await world.until(() => leader() === nodeId);
  other.crash();
  await other.start();
  await world.until(() => leader() === nodeId);
});

test('a learner is not ready if its group has no quorum, even if it remembers a leader', async () => {
  const world = new ClusterWorld({ config: { numGroups: 1, rebalanceIntervalMs: 0 } });
  // The fourth node stays a learner of group 0, which would otherwise have an even number of voters.
  const nodes = await world.startCluster('a', 'b', 'c', 'd');
  await world.until(() => world.settled(3));
  await world.virtual.advance(1_000);
  const learner = nodes.find(({ node }) => node.groupStatus(0).role === 'learner') as ClusterWorldNode;
  const leader = world.leader(0);
  for (const node of nodes.filter((one) => one !== learner && one !== leader)) node.crash();
  await world.virtual.advance(10_000);
  expect(hasLeader(learner, 0)).toBe(0);
  expect(learner.node.readiness().find(({ name }) => name === 'leaders')?.ok).toBe(false);
});
