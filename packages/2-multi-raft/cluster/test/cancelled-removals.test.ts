import { expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

const GROUPS = [1, 2, 3, 4];

/** Five nodes at cluster level 2. The fourth is the one to remove, and loses no replica until then. */
async function grown(): Promise<{ world: ClusterWorld; nodes: ClusterWorldNode[]; leader: ClusterWorldNode }> {
  const world = new ClusterWorld({ config: { numGroups: GROUPS.length } });
  const nodes = await world.startCluster('a', 'b', 'c', 'd', 'e');
  await world.until(() => nodes.every(({ node }) => node.mayUse(2)), 180_000);
  await world.until(() => world.settled(3) && world.leader(0)?.node.groupStatus(0).members.length === 5);
  return { world, nodes, leader: world.leader(0) as ClusterWorldNode };
}

const votersOf = (world: ClusterWorld, group: number) => world.leader(group)?.node.groupStatus(group).members ?? [];

test('a cancelled removal leaves the node in its groups, and notifies the caller that waits for it', async () => {
  const { world, nodes, leader } = await grown();
  const [, , c, d, e] = nodes as [ClusterWorldNode, ClusterWorldNode, ...ClusterWorldNode[]];
  const leaving = [c, d, e].find((node) => node !== leader) as ClusterWorldNode;
  const { nodeId } = leaving.node;
  // No node can replace it in group 0, so the removal cannot finish before it is cancelled.
  const others = nodes.filter((node) => node !== leaving && node !== leader);
  const removal = leader.node.members.remove(nodeId).then(
    () => 'out',
    (error: Error) => error.message,
  );
  await world.until(() => leader.node.topology().nodes.get(nodeId)?.state === 'draining');
  await world.settle((others[0] as ClusterWorldNode).node.members.keep(nodeId));
  expect(await world.settle(removal)).toContain(`the removal of node ${nodeId} was called off`);
  expect(leader.node.topology().nodes.get(nodeId)?.state).toBe('active');
  await world.virtual.advance(10_000);
  expect(votersOf(world, 0)).toContain(nodeId);
  expect(world.settled(3)).toBe(true);
  await world.settle(leader.node.members.keep(nodeId));
  await expect(world.settle(leader.node.members.keep(99))).rejects.toMatchObject({ code: 'InvalidArgument' });
});

test('a removal that is changed to a replacement moves the remaining replicas to the named node', async () => {
  const { world, nodes, leader } = await grown();
  const f = world.node('f');
  await f.start({ seeds: [leader.address] });
  await world.allReady(f);
  const voters = votersOf(world, 1);
  const leaving = nodes.find(({ node }) => voters.includes(node.nodeId) && node !== leader.node) as ClusterWorldNode;
  const held = GROUPS.filter((group) => votersOf(world, group).includes(leaving.node.nodeId));
  const removal = leader.node.members.remove(leaving.node.nodeId);
  await world.until(() => leader.node.topology().nodes.get(leaving.node.nodeId)?.state === 'draining');
  await world.settle(leader.node.members.replace(leaving.node.nodeId, f.node.nodeId));
  await world.settle(removal);
  await world.until(() => held.every((group) => votersOf(world, group).includes(f.node.nodeId)));
});

test('a node becomes ready even if the empty replica of group 0 that it waits for is dropped', async () => {
  const { world, nodes, leader } = await grown();
  const f = world.node('f');
  await f.start({ seeds: [leader.address] });
  await world.allReady(f);
  const { nodeId } = (nodes.find((node) => node !== leader) as ClusterWorldNode).node;
  // The call rejects when the removal is cancelled below.
  leader.node.members.replace(nodeId, f.node.nodeId).catch(() => undefined);
  await world.until(() => f.eventsNamed('group.added').some(({ group }) => group === 0));
  f.crash();
  await world.settle(leader.node.members.keep(nodeId));
  await world.virtual.advance(5_000);
  await f.start();
  expect(f.node.groupStatus(0).appliedIndex).toBe(0);
  await world.allReady(f);
});
