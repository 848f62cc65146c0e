import { expect, test } from 'vitest';
import { KvWorld } from '../../../3-store/kv/test/kv-world.js';
import { memberChangesOf } from './member-changes.js';

async function threeMembers() {
  const world = new KvWorld({ config: { numGroups: 4, rebalanceIntervalMs: 0, replaceDeadAfterMs: 0 } });
  const [first] = await world.startCluster('a', 'b', 'c');
  const changes = memberChangesOf(first!.node);
  const voters = (): number[] => changes.members().flatMap(({ id, voter }) => (voter ? id : []));
  const join = (name: string, nodeId: number) => world.node(name).start({ nodeId, seeds: [first!.address] });
  return { world, changes, voters, join };
}

test('addMember waits for the new member and gives it replicas; a member can remove itself', async () => {
  const { world, changes, voters, join } = await threeMembers();
  const { address } = world.node('d');
  await expect(world.settle(changes.addMember(7, address, { timeoutMs: 2_000 }))).rejects.toThrow('7 has not joined');
  const adding = changes.addMember(7, address);
  const added = await join('d', 7);
  await world.settle(adding);
  expect(added.members.list().find(({ node }) => node.id === 7)?.voterOf.length).toBeGreaterThanOrEqual(3);
  await expect(world.settle(changes.addMember(7, world.node('e').address))).rejects.toThrow(`is at ${address}`);
  await world.settle(memberChangesOf(added).removeMember(7));
  await world.until(() => changes.members().length === 3);
  expect(voters()).toEqual([1, 2, 3]);
  await expect(world.settle(changes.addMember(7, address))).rejects.toMatchObject({ code: 'NodeIdCollision' });
  await expect(world.settle(changes.removeMember(2))).rejects.toMatchObject({ code: 'UnsafeMembershipChange' });
});

test('replaceMember puts a new member in the place of a dead one', async () => {
  const { world, changes, voters, join } = await threeMembers();
  const { nodeId } = world.node('c').node;
  await world.node('c').stop();
  const replacing = changes.replaceMember(nodeId, 4, world.node('d').address);
  await join('d', 4);
  await world.settle(replacing);
  expect(voters()).toEqual([1, 2, 3, 4].filter((id) => id !== nodeId));
  expect(changes.members().at(-1)).toEqual({ id: 4, address: world.node('d').address, voter: true, connected: true });
});
