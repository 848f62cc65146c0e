import { utf8Encode } from '@flotilla/bytes/internal';
import { uniformVshardMap } from '@flotilla/routing/internal';
import { openStorage } from '@flotilla/storage';
import { describe, expect, test } from 'vitest';
import { restoreCluster, type RestoreClusterOptions } from '../src/internal.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';
import { RecordingMachine } from './world/recording-machine.js';

const LOST = 'ab'.repeat(16);

/** Restores one cluster onto the disks of the nodes. `voters` lists the voters of each data group. */
async function restore(
  nodes: readonly ClusterWorldNode[],
  options: Pick<RestoreClusterOptions, 'nodeId' | 'replaces'> = {},
  voters: readonly (readonly number[])[] = [[options.nodeId ?? 1]],
): Promise<string> {
  const { world } = nodes[0]!;
  const runtime = world.virtual.createRuntime();
  const shares = [];
  for (const [at, { files, address }] of nodes.entries()) {
    const storage = await world.settle(openStorage({ files, runtime }));
    shares.push({ storage, nodeId: at + 1, addresses: nodes.length > 1 ? [address] : [] });
  }
  async function* groups(): RestoreClusterOptions['groups'] {
    for (const [at, ids] of voters.entries()) {
      const machine = new RecordingMachine();
      machine.apply([{ index: 1, term: 1, data: utf8Encode(`restored ${at + 1}`) }]);
      yield { group: at + 1, state: machine.snapshot(), voters: ids };
    }
  }
  const data = { replicationFactor: 3, vshards: uniformVshardMap(voters.length), groups: groups() };
  try {
    return await world.settle(restoreCluster({ ...shares[0]!, others: shares.slice(1), runtime, ...data, ...options }));
  } finally {
    for (const { storage } of shares) await world.settle(storage.close());
  }
}

function threeNodes(seed: number): { world: ClusterWorld; nodes: ClusterWorldNode[]; seeds: string[] } {
  const world = new ClusterWorld({ seed });
  const nodes = ['a', 'b', 'c'].map((name) => world.node(name));
  return { world, nodes, seeds: nodes.map(({ address }) => address) };
}

const phases = (nodes: readonly ClusterWorldNode[]): string[] => nodes.map(({ node }) => node.lifecycle.phase);

test('a restored node starts while its seeds are down, and they join it with empty disks', async () => {
  const { world, nodes, seeds } = threeNodes(1);
  const [a, b, c] = nodes as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
  const clusterId = await restore([c]);
  await expect(restore([c])).rejects.toMatchObject({
    code: 'InvalidArgument',
    message: expect.stringContaining(clusterId),
  });
  await c.start({ seeds });
  await world.allReady(c);
  await world.virtual.advance(2_000);
  // Servers of the previous release can still join.
  expect(c.node.status().clusterLevel).toBe(11);
  for (const node of [a, b]) await node.start({ seeds });
  await world.until(() => world.settled(3) && a.machines.get(1)?.texts[0] === 'restored 1');
  expect(nodes.map(({ node }) => node.clusterId)).toEqual([clusterId, clusterId, clusterId]);
  expect(a.node.topology().nodes.get(1)?.addresses).toEqual([c.address]);
});

test('a restored cluster has the level for serving from its start', async () => {
  const { world, nodes, seeds } = threeNodes(1);
  const [a, , c] = nodes as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
  await restore([c]);
  await c.start({ seeds });
  expect(c.node.mayUse(11)).toBe(true);
  await a.start({ seeds });
  await world.allReady(a, c);
  expect(a.node.mayUse(11)).toBe(true);
});

test('empty seeds that start just before a restored node join it instead of bootstrapping their own cluster', async () => {
  const { world, nodes, seeds } = threeNodes(6);
  const [a, b, c] = nodes as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
  const clusterId = await restore([c]);
  for (const node of [a, b]) await node.start({ seeds });
  await world.virtual.advance(2_000);
  await c.start({ seeds });
  await world.allReady(...nodes);
  expect(nodes.map(({ node }) => node.clusterId)).toEqual([clusterId, clusterId, clusterId]);
});

test('backups of several nodes restore into one cluster, even though no node holds all groups', async () => {
  const world = new ClusterWorld({ seed: 2 });
  const nodes = ['a', 'b', 'c', 'd'].map((name) => world.node(name));
  const voters = [1, 2, 3, 4].map((without) => [1, 2, 3, 4].filter((id) => id !== without));
  const clusterId = await restore(nodes, {}, voters);
  for (const node of nodes) await node.start({ seeds: [nodes[0]!.address] });
  await world.allReady(...nodes);
  for (const group of [1, 2, 3, 4]) {
    await world.until(() => world.leader(group) !== undefined);
    await world.settle(world.leader(group)!.node.proposeToGroup(group, utf8Encode('after')));
    expect(world.leader(group)!.machines.get(group)?.texts).toEqual([`restored ${group}`, 'after']);
  }
  expect(nodes.map(({ node, machines }) => [node.clusterId, [...machines.keys()]])).toEqual(
    voters.map((groups) => [clusterId, groups]),
  );
});

describe('nodes that were restored separately', () => {
  test.each([
    { ids: [1, 2, 3], options: { replaces: LOST } },
    { ids: [1, 1, 1], options: {} },
  ])('all wait if they start together, until all but one are wiped: %j', async ({ ids, options }) => {
    const { world, nodes, seeds } = threeNodes(3);
    for (const [at, node] of nodes.entries()) await restore([node], { ...options, nodeId: ids[at]! });
    await world.settle(Promise.all(nodes.map((node) => node.launch({ seeds }))));
    await world.virtual.advance(5_000);
    for (const { node } of nodes) {
      expect(node.readiness()[0]).toMatchObject({
        ok: false,
        detail: expect.stringContaining('found another cluster'),
      });
      // A client would follow this node, and never return to the one that is kept.
      expect(node.clusterId).toBeUndefined();
    }
    for (const node of nodes.slice(0, 2)) {
      node.crash();
      node.wipe();
      await node.start({ seeds });
    }
    await world.allReady(...nodes);
    await world.until(() => nodes.every(({ machines }) => machines.get(1)?.texts[0] === 'restored 1'));
  });

  test('leave the first one serving if they start in turn, and keep waiting when it stops', async () => {
    const { world, nodes, seeds } = threeNodes(4);
    for (const node of nodes.slice(0, 2)) await restore([node], { replaces: LOST });
    // A copy has the same ids.
    const disk = nodes[0]!.files;
    for (const at of [0, 2]) nodes[at]!.files = disk.crash('process');
    for (const node of nodes) {
      await node.start({ seeds: seeds.slice(0, 1) });
      await world.virtual.advance(5_000);
    }
    expect(phases(nodes)).toEqual(['ready', 'bootstrapping', 'bootstrapping']);
    nodes[0]!.crash();
    await world.virtual.advance(5_000);
    expect(phases(nodes.slice(1))).toEqual(['bootstrapping', 'bootstrapping']);
  });

  test('stop serving when they meet after starting in separate partitions', async () => {
    const { world, nodes, seeds } = threeNodes(5);
    world.network.partition([['a'], ['b'], ['c']]);
    for (const node of nodes) {
      await restore([node]);
      await node.start({ seeds });
    }
    await world.allReady(...nodes);
    world.network.restore();
    await world.until(() => phases(nodes).filter((phase) => phase === 'failed').length >= 2);
    const failed = nodes.find(({ node }) => node.lifecycle.phase === 'failed')!;
    await expect(failed.node.whenReady()).rejects.toMatchObject({ code: 'WrongCluster' });
  });
});
