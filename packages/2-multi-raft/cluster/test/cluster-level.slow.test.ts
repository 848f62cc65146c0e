import { describe, expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

const EARLIER = { maxClusterLevel: 11 };

const levels = (world: ClusterWorld) => world.running.map(({ node }) => node.status().clusterLevel);

/** Three nodes that support only cluster level 11, like those of release 0.11. */
async function earlierCluster(): Promise<{ world: ClusterWorld; nodes: ClusterWorldNode[]; seeds: string[] }> {
  const world = new ClusterWorld();
  const nodes = ['a', 'b', 'c'].map((name) => world.node(name));
  const seeds = nodes.map(({ address }) => address);
  for (const node of nodes) await node.start({ seeds, ...EARLIER });
  await world.allReady(...nodes);
  await world.until(() => world.settled(3));
  return { world, nodes, seeds };
}

async function restarted(
  world: ClusterWorld,
  node: ClusterWorldNode,
  config: ClusterWorldNode['config'],
): Promise<void> {
  await node.stop();
  await node.start(config);
  await world.allReady(node);
}

describe('the cluster level', () => {
  test('is reached by a new cluster as soon as all its seeds are members', async () => {
    const world = new ClusterWorld();
    const nodes = ['a', 'b', 'c'].map((name) => world.node(name));
    const seeds = nodes.map(({ address }) => address);
    const begun = world.virtual.now();
    for (const node of nodes) await node.start({ seeds });
    await world.allReady(...nodes);
    await world.until(() => levels(world).join() === '12,12,12');
    expect(world.virtual.now() - begun).toBeLessThan(5_000);
  });

  test('counts several seed addresses of one node as one member', async () => {
    const world = new ClusterWorld();
    const node = world.node('a');
    const addresses = [node.address, node.address.replace(/\d+$/, '99')];
    const begun = world.virtual.now();
    await node.start({ listen: addresses, seeds: addresses });
    await world.until(() => node.node?.mayUse(12) === true);
    expect(world.virtual.now() - begun).toBeLessThan(5_000);
  });

  test('rises only after the last node is upgraded, and the status names the nodes that block it', async () => {
    const { world, nodes, seeds } = await earlierCluster();
    for (const node of nodes) {
      await world.virtual.advance(60_000);
      expect(levels(world)).toEqual([11, 11, 11]);
      expect(node.node.status().levelHeldBackBy).toContain(node.node.nodeId);
      await restarted(world, node, { seeds });
    }
    await world.until(() => levels(world).join() === '12,12,12');
    for (const { node } of nodes) {
      expect(node.mayUse(12)).toBe(true);
      expect(node.mayUse(13)).toBe(false);
      expect(node.status().levelHeldBackBy).toEqual([]);
    }
  });

  test('stays unchanged if an upgrade is rolled back before the last node', async () => {
    const { world, nodes, seeds } = await earlierCluster();
    const [a, b, c] = nodes as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
    for (const node of [a, b]) await restarted(world, node, { seeds });
    await world.virtual.advance(60_000);
    for (const node of [a, b]) await restarted(world, node, { seeds, ...EARLIER });
    await restarted(world, c, { seeds });
    await world.virtual.advance(60_000);
    expect(levels(world)).toEqual([11, 11, 11]);
    await world.until(() => world.settled(3));
  });

  test('does not rise while a member is offline', async () => {
    const world = new ClusterWorld();
    const [a, b, c] = ['a', 'b', 'c'].map((name) => world.node(name)) as [
      ClusterWorldNode,
      ClusterWorldNode,
      ClusterWorldNode,
    ];
    const seeds = [a, b, c].map(({ address }) => address);
    for (const node of [a, b, c]) await node.start({ seeds, ...(node === a && EARLIER) });
    await world.allReady(a, b, c);
    await world.until(() => world.settled(3));
    c.crash();
    await a.stop();
    await a.start({ seeds });
    await world.virtual.advance(120_000);
    expect(levels(world)).toEqual([11, 11]);
    expect(world.running[0]?.node.status().levelHeldBackBy).toEqual(
      [...world.running[0]!.node.topology().nodes.values()]
        .filter(({ addresses }) => addresses.includes(c.address))
        .map(({ id }) => id),
    );
    await c.start();
    await world.until(() => levels(world).join() === '12,12,12');
  });

  test('once raised, makes the cluster reject joiners and former members of an earlier release, with the reason', async () => {
    const world = new ClusterWorld();
    const [a, b] = (await world.startCluster('a', 'b', 'c')) as [ClusterWorldNode, ClusterWorldNode];
    await world.until(() => levels(world).join() === '12,12,12', 120_000);
    const d = world.node('d');
    await d.start({ seeds: [a.address], ...EARLIER });
    await world.until(() => d.node.lifecycle.phase === 'failed');
    expect(d.node.lifecycle).toMatchObject({ reason: expect.stringContaining('the cluster is at level 12') });
    expect(a.node.topology().nodes.size).toBe(3);
    await b.stop();
    await b.start({ seeds: [a.address], ...EARLIER });
    await world.until(() => b.node.lifecycle.phase === 'failed');
    expect(b.node.lifecycle).toMatchObject({ reason: expect.stringContaining('takes part up to level 11') });
  });

  test('is also learned by a node without a replica of group 0', async () => {
    const world = new ClusterWorld({ config: { numGroups: 1 } });
    const nodes = await world.startCluster('a', 'b', 'c', 'd', 'e', 'f');
    await world.until(() => nodes.every(({ node }) => node.mayUse(12)), 180_000);
    expect(nodes.some(({ node }) => node.groupStatuses().every(({ group }) => group !== 0))).toBe(true);
  });
});

test('is reached by a new cluster even if one seed never joins', async () => {
  const world = new ClusterWorld({ config: { numGroups: 1 } });
  const nodes = [world.node('a'), world.node('b')];
  const seeds = [...nodes, world.node('c')].map(({ address }) => address);
  Object.assign(world.config, { seeds });
  await world.startWithout(world.node('c'), ...nodes);
  await world.virtual.advance(60_000);
  expect(nodes.map(({ node }) => [node.epoch, node.mayUse(12)])).toEqual([
    [1, true],
    [1, true],
  ]);
});
