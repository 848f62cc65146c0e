import { utf8Encode } from '@flotilla/bytes';
import { expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

test('a leader keeps serving until its successor has restored its snapshot', async () => {
  const restored = Promise.withResolvers<void>();
  const world = new ClusterWorld({
    config: { numGroups: 1, rebalanceIntervalMs: 0, compaction: { entries: 10 } },
    wrap: (machine) => {
      const restore = machine.restore.bind(machine);
      machine.restore = (chunks) => restored.promise.then(() => restore(chunks));
      return machine;
    },
  });
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.until(() => world.settled(3) && nodes.every(({ node }) => node.mayUse(2)));
  const leader = world.leader(1) as ClusterWorldNode;
  const successor = nodes.find((node) => node !== leader) as ClusterWorldNode;
  const propose = (deadlineMs?: number) => world.settle(leader.node.proposeToGroup(1, utf8Encode('x')), deadlineMs);
  successor.crash();
  for (let count = 0; count < 50; count++) await propose();
  await successor.start();
  await world.allReady(successor);
  await world.virtual.advance(1_000);
  expect(successor.node.groupStatus(1).appliedIndex).toBeLessThan(50);

  for (const { node } of [leader, successor]) {
    await expect(world.settle(node.transfer(1, successor.node.nodeId))).rejects.toMatchObject({ code: 'Timeout' });
  }

  const transfer = leader.node.transfer(1, successor.node.nodeId);
  await world.virtual.advance(100);
  await propose(50);
  restored.resolve();
  await world.settle(transfer);
  expect(world.leader(1)).toBe(successor);
  expect(successor.machines.get(1)?.texts.length).toBe(51);
});
