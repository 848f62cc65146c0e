import { expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

const GROUPS = [1, 2, 3];

/** Five nodes whose rebalancer is off, so that only the change itself moves replicas. */
async function started(replicationFactor: number): Promise<{ world: ClusterWorld; a: ClusterWorldNode }> {
  const world = new ClusterWorld({ config: { numGroups: GROUPS.length, replicationFactor, rebalanceIntervalMs: 0 } });
  const nodes = await world.startCluster('a', 'b', 'c', 'd', 'e');
  await world.until(() => nodes.every(({ node }) => node.mayUse(3)) && world.settled(replicationFactor), 180_000);
  await world.until(() => world.leader(0)?.node.groupStatus(0).members.length === 5);
  return { world, a: world.node('a') };
}

test('the replication factor can be raised and lowered without data loss, and survives a restart with the initial setting', async () => {
  const { world, a } = await started(1);
  await world.settle(a.node.proposeToGroup(1, Uint8Array.of(7)));
  for (const factor of [3, 5, 4, 1, 2, 3]) {
    await world.settle(a.node.setReplicationFactor(factor, { wait: true }));
    expect(GROUPS.map((group) => a.node.routing().groups.get(group)?.voters.length)).toEqual([factor, factor, factor]);
  }
  await world.settle(a.node.snapshotNow(0));
  const nodes = world.running;
  for (const node of nodes) node.crash();
  for (const node of nodes) await node.start();
  await world.until(() => world.settled(3));
  expect(nodes.map(({ node }) => node.status().replicationFactor)).toEqual([3, 3, 3, 3, 3]);
  await world.until(() => world.leader(1)?.machines.get(1)?.applied.length === 1);
});

test('lowering the replication factor drops replicas on dead nodes, and raising it does not rely on dead nodes', async () => {
  const { world, a } = await started(5);
  for (const name of ['d', 'e']) world.node(name).crash();
  await world.virtual.advance(5_000);
  await world.settle(a.node.setReplicationFactor(1, { wait: true }));
  await world.until(() => world.settled(1));
  const refusal = (factor: number) => expect(world.settle(a.node.setReplicationFactor(factor))).rejects;
  await refusal(5).toThrow(/has a place for 3 of 5 replicas, since node \d, \d cannot be reached/);
  await refusal(7).toThrow('needs 7 servers, and the cluster has 5');
  await refusal(0).toThrow('must be an integer from 1 to 9, got 0');
  expect(a.node.status().replicationFactor).toBe(1);
});
