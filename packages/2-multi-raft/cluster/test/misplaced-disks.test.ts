import { utf8Encode } from '@flotilla/bytes/internal';
import { MemoryFiles } from '@flotilla/storage/memory';
import { describe, expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

type Three = [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];

const infoOf = ({ node }: ClusterWorldNode, id: number) => node.topology().nodes.get(id);

/** Starts a node with an empty folder, as if its disk were not mounted. Returns the real disk. */
async function startedWithoutDisk(node: ClusterWorldNode, seeds: readonly string[]): Promise<MemoryFiles> {
  await node.stop();
  const disk = node.files;
  node.files = new MemoryFiles();
  await node.start({ seeds });
  await node.world.allReady(node);
  return disk;
}

describe('a server that starts once without its disk', () => {
  test('regains its address when its disk returns, and the temporary node is removed', async () => {
    const world = new ClusterWorld({ config: { numGroups: 2 } });
    const [a, b, c] = (await world.startCluster('a', 'b', 'c')) as Three;
    await world.until(() => world.settled(3));
    const disk = await startedWithoutDisk(b, [a.address, c.address]);
    await world.until(() => infoOf(a, 4)?.state === 'active');
    expect(infoOf(a, 2)?.addresses).toEqual([]);
    await world.virtual.advance(10_000);
    b.crash();
    b.files = disk;
    await b.start({ seeds: [a.address, c.address] });
    await world.allReady(b);
    await world.until(() => [a, b, c].every((node) => infoOf(node, 2)?.addresses.join() === b.address));
    await world.until(() => infoOf(a, 4)?.state === 'decommissioned', 10_000);
    await world.until(() =>
      [0, 1, 2].every((group) => world.leader(group)?.node.groupStatus(group).members.join() === '1,2,3'),
    );
    expect([a, b, c].flatMap((node) => node.eventsNamed('member.stray_removed'))).toEqual([
      { name: 'member.stray_removed', node: 4, owner: 2 },
    ]);
  });

  test('leaves the other of two servers serving throughout, and the temporary node is removed', async () => {
    const world = new ClusterWorld({ config: { numGroups: 2 } });
    const [a, b] = (await world.startCluster('a', 'b')) as [ClusterWorldNode, ClusterWorldNode];
    await world.virtual.advance(2_000);
    const disk = await startedWithoutDisk(b, [a.address]);
    await world.virtual.advance(2_000);
    await world.settle(a.node.proposeToGroup(1, utf8Encode('x')), 5_000);
    b.crash();
    b.files = disk;
    await b.start({ seeds: [a.address] });
    await world.allReady(b);
    await world.until(() => infoOf(a, 3)?.state === 'decommissioned', 20_000);
    expect(infoOf(a, 2)).toMatchObject({ state: 'active', addresses: [b.address] });
    await world.settle(a.node.proposeToGroup(1, utf8Encode('x')), 5_000);
  });

  test('is not removed while it is the only node at its address', async () => {
    const world = new ClusterWorld({ config: { numGroups: 2 } });
    const [a, b, c] = (await world.startCluster('a', 'b', 'c')) as Three;
    await world.until(() => world.settled(3));
    await startedWithoutDisk(b, [a.address, c.address]);
    await world.until(() => infoOf(a, 4)?.state === 'active');
    b.crash();
    await world.virtual.advance(60_000);
    expect(infoOf(a, 2)?.state).toBe('active');
    expect(infoOf(a, 4)?.state).toBe('active');
  });
});

test('two nodes that advertise the same address do not take it from each other forever', async () => {
  const world = new ClusterWorld({ config: { numGroups: 2 } });
  const [a, b, c] = (await world.startCluster('a', 'b', 'c')) as Three;
  await world.until(() => world.settled(3));
  await c.stop();
  await c.start({ seeds: [a.address], advertise: [b.address] });
  await world.allReady(c);
  await world.until(() => infoOf(a, 3)?.addresses.join() === b.address);
  await world.virtual.advance(5_000);
  const { version } = a.node.topology();
  await world.virtual.advance(60_000);
  // Once more for the cluster level.
  expect(a.node.topology().version).toBeLessThanOrEqual(version + 1);
  expect(infoOf(a, 2)?.state).toBe('active');
});

test('when a second server starts with a copy of a running server’s data folder, the first one stops and says why', async () => {
  const world = new ClusterWorld({ config: { numGroups: 1 } });
  const [, b] = (await world.startCluster('a', 'b', 'c')) as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
  await world.until(() => world.settled(3));
  const copy = world.node('copy');
  copy.files = b.files.fork('process');
  await copy.start({ seeds: ['mem://a:1'] });
  await world.until(() => b.node.lifecycle.phase === 'failed');
  await expect(b.node.whenReady()).rejects.toMatchObject({
    code: 'UnknownIncarnation',
    message: expect.stringContaining('reached at mem://copy:1'),
  });
  await world.until(() => world.leader(1) !== undefined);
});
