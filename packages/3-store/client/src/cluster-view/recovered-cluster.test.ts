import { nextIncarnation } from '@flotilla/wire/internal';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../test/fake-cluster.js';

test('a client follows a recovered cluster, and never returns to members of the old incarnation', async () => {
  const cluster = await FakeCluster.start(3, 1);
  const client = await cluster.connect();
  await cluster.settle(client.put('a', '1'));
  const former = client.clusterId;
  const present = nextIncarnation(former, (length) => new Uint8Array(length));

  for (const node of cluster.nodes) {
    node.clusterId = present;
    node.break();
  }
  await cluster.settle(client.put('a', '2'));
  expect(client.clusterId).toBe(present);

  // The leader is one of the nodes that return with the old incarnation.
  const leader = cluster.node(cluster.group(1).leader);
  leader.clusterId = former;
  leader.break();
  const served = leader.count('propose');
  await cluster.failure(client.put('a', '3', { timeoutMs: 1_000 }));
  expect(leader.count('propose')).toBe(served);
  expect(client.clusterId).toBe(present);
  await cluster.settle(client.close());
});
