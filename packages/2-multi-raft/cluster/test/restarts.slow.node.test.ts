import { utf8Encode } from '@flotilla/bytes/internal';
import { describe, expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

type Three = [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];

async function settledThree(world: ClusterWorld): Promise<Three> {
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.until(() => world.settled(3));
  return nodes as Three;
}

async function put(world: ClusterWorld, group: number, text: string): Promise<void> {
  await world.until(() => world.leader(group) !== undefined);
  const leader = world.leader(group)?.node;
  if (leader === undefined) throw new Error('no leader');
  await world.settle(leader.proposeToGroup(group, utf8Encode(text)));
}

const texts = (node: ClusterWorldNode, group: number) => node.machines.get(group)?.texts ?? [];

describe('restarts', () => {
  test('three nodes killed at once restart with all acknowledged data', async () => {
    const world = new ClusterWorld();
    const nodes = await settledThree(world);
    for (let i = 0; i < 16; i++) await put(world, 1 + (i % 8), `put ${i}`);
    for (const node of nodes) node.crash();
    for (const node of nodes) await node.start();
    await world.allReady(...nodes);
    await put(world, 1, 'after');
    for (let i = 0; i < 16; i++) {
      await world.until(() => nodes.every((node) => texts(node, 1 + (i % 8)).includes(`put ${i}`)));
    }
  });

  test('a node whose snapshot of group 0 covers its whole log becomes ready without a new commit', async () => {
    const world = new ClusterWorld({ config: { numGroups: 1, compaction: { entries: 4 } } });
    const nodes = await settledThree(world);
    const [a, b] = nodes;
    const isAtEnd = (): boolean => b.node.snapshotMetadata(0)?.index === a.node.groupStatus(0).lastIndex;
    for (let entry = 0; entry < 4 && !isAtEnd(); entry++) {
      await world.settle(a.node.metadata.propose(utf8Encode('one more entry')));
      await world.virtual.advance(1_000);
    }
    expect(isAtEnd()).toBe(true);
    b.crash();
    await b.start();
    await world.allReady(b);
    expect(isAtEnd()).toBe(true);
  });

  test('three nodes that restart at new addresses find each other through the seeds, and the topology is updated', async () => {
    const world = new ClusterWorld();
    const nodes = await settledThree(world);
    await put(world, 1, 'before');
    for (const node of nodes) node.crash();
    const moved = nodes.map(({ name }) => `mem://${name}:2`);
    for (const [at, node] of nodes.entries()) await node.start({ listen: [moved[at] ?? ''], seeds: moved });
    await world.allReady(...nodes);
    await put(world, 1, 'after');
    await world.until(() =>
      nodes.every(({ node }) =>
        [...node.topology().nodes.values()].every(({ addresses }) => moved.includes(addresses[0] ?? '')),
      ),
    );
    expect(nodes.map(({ node }) => node.nodeId).toSorted()).toEqual([1, 2, 3]);
  });

  test('a node that restarts at a new address reconnects to the others, which do not know that address', async () => {
    const world = new ClusterWorld();
    const [, b] = await settledThree(world);
    b.crash();
    await b.start({ listen: ['mem://b:7'], seeds: [] });
    await world.allReady(b);
    await world.until(() =>
      world.running.every(({ node }) => node.topology().nodes.get(b.node.nodeId)?.addresses[0] === 'mem://b:7'),
    );
  });

  test('leader counts differ by at most one between nodes after start, and again after a crash and restart', async () => {
    const world = new ClusterWorld();
    const [, b] = await settledThree(world);
    const isEven = (): boolean => {
      const counts = [...world.leaderCounts().values()];
      return counts.reduce((sum, count) => sum + count, 0) === 8 && Math.max(...counts) - Math.min(...counts) <= 1;
    };
    await world.until(isEven);
    b.crash();
    await world.until(isEven);
    await b.start();
    await world.allReady(b);
    await world.until(() => isEven() && world.leaderCounts().size === 3);
    await world.virtual.advance(2_000);
    const before = world.running.map((node) => node.eventsNamed('leader.changed').length);
    await world.virtual.advance(20_000);
    expect(world.running.map((node) => node.eventsNamed('leader.changed').length)).toEqual(before);
  });

  test('each new leadership of group 0 gets its own epoch, which is durable and the same on all nodes', async () => {
    const world = new ClusterWorld();
    const nodes = await settledThree(world);
    const epochs = new Set<number>();
    for (let round = 0; round < 4; round++) {
      await world.until(() => world.leader(0) !== undefined);
      const leader = world.leader(0) as ClusterWorldNode;
      leader.crash();
      await world.until(() => world.leader(0) !== undefined);
      const bumped = (world.leader(0) as ClusterWorldNode).node;
      await world.until(() => bumped.epoch > Math.max(0, ...epochs));
      expect(epochs.has(bumped.epoch)).toBe(false);
      epochs.add(bumped.epoch);
      await world.until(() => world.running.every(({ node }) => node.epoch === bumped.epoch));
      await leader.start();
      await world.allReady(leader);
      await world.until(() => leader.node.epoch === bumped.epoch);
    }
    const acquired = nodes.flatMap((node) => node.eventsNamed('epoch.bumped').map(({ epoch }) => epoch));
    expect(new Set(acquired).size).toBe(acquired.length);
    const highest = Math.max(...epochs);
    for (const node of nodes) await node.stop();
    for (const node of nodes) {
      await node.start();
      expect(node.node.epoch).toBeGreaterThanOrEqual(highest);
    }
  });

  test('a wiped node is rejected under its old identity, then replaced by a new node', async () => {
    const world = new ClusterWorld();
    const [a, b, c] = await settledThree(world);
    await put(world, 1, 'kept');
    const old = c.node.nodeId;
    c.crash();
    c.wipe();
    const seeds = [a.address, b.address];
    await c.start({ seeds, nodeId: old });
    await world.until(() => c.node.lifecycle.phase === 'failed');
    await expect(c.node.whenReady()).rejects.toMatchObject({ code: 'UnknownIncarnation', details: { node: old } });
    await c.stop();
    c.wipe();
    await c.start({ seeds, nodeId: 4 });
    await world.allReady(c);
    await world.until(() => c.node.topology().nodes.get(4)?.state === 'active');
    await world.settle(b.node.members.replace(old, 4));
    await world.until(() => world.settled(3));
    for (const { group, voters } of b.node.routing().groups.values())
      expect([group, voters]).toEqual([group, [1, 2, 4]]);
    expect(b.node.topology().nodes.get(old)?.state).toBe('decommissioned');
    await world.until(() => texts(c, 1).includes('kept'));
  });

  test('the smallest seed does not bootstrap a second cluster after its disk is wiped', async () => {
    const world = new ClusterWorld();
    const [a, b] = await settledThree(world);
    const { clusterId } = b.node;
    a.crash();
    a.wipe();
    await a.start({ seeds: [a.address, b.address], nodeId: 1 });
    await world.until(() => a.node.lifecycle.phase === 'failed');
    expect(a.node.clusterId).toBeUndefined();
    await a.stop();
    await a.start({ seeds: [a.address, b.address] });
    await world.allReady(a);
    expect(a.node.clusterId).toBe(clusterId);
    expect(a.node.nodeId).toBe(4);
  });

  test('a node that has its catalog but lost its log does not treat the log as new', async () => {
    const world = new ClusterWorld();
    const [, b] = await settledThree(world);
    await world.virtual.advance(1_000);
    b.crash();
    for (const path of b.files.paths().filter((each) => each.startsWith('log-0/'))) await b.files.remove(path);
    await b.start();
    await world.until(() => b.node.lifecycle.phase === 'failed');
    await expect(b.node.whenReady()).rejects.toMatchObject({ code: 'StorageCorrupt' });
  });

  test('a catalog failure stops the node, as a log failure does, and the node works after a restart', async () => {
    const world = new ClusterWorld();
    const [a, b] = await settledThree(world);
    b.files.onCall = ({ path, operation }) =>
      path.includes('catalog') && operation === 'writeAt' ? { kind: 'fail' } : undefined;
    // A topology change, which every node records.
    await world.settle(a.node.members.add({ nodeId: 77 }));
    await world.until(() => b.node.lifecycle.phase === 'failed');
    await expect(b.node.whenReady()).rejects.toMatchObject({ code: 'StorageFailed' });
    b.crash();
    b.files.onCall = undefined;
    await b.start();
    await world.allReady(b);
    await world.until(() => b.node.topology().version === a.node.topology().version);
  });

  test('a node does not start if its configured id differs from the id on its disk', async () => {
    const world = new ClusterWorld();
    const [, b] = await settledThree(world);
    await b.stop();
    await expect(b.start({ nodeId: 9 })).rejects.toMatchObject({ code: 'InvalidConfig', details: { key: 'nodeId' } });
  });
});
