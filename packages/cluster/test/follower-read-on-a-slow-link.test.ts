import { utf8Encode } from '@flotilla/bytes';
import { expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

test('a follower read completes even if the follower retries before each response arrives (thesis, section 6.4)', async () => {
  const world = new ClusterWorld({ config: { numGroups: 1 } });
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.until(() => world.settled(3));
  const leader = world.leader(1) as ClusterWorldNode;
  const follower = nodes.find((node) => node !== leader) as ClusterWorldNode;
  const { index } = await world.settle(leader.node.proposeToGroup(1, utf8Encode('x')));
  // A read takes four hops, and is retried after 200 ms.
  world.network.setLatency(100);
  expect(await world.settle(follower.node.readIndex(1), 500)).toBeGreaterThanOrEqual(index);
});
