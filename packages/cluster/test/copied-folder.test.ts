import { expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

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
