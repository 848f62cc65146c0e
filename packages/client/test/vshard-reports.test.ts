import { utf8Encode } from '@flotilla/bytes';
import { vshardOfKey } from '@flotilla/routing';
import { expect, test } from 'vitest';
import { RealCluster } from './real-cluster.js';

test('nodes count requests by vShard, and measure the live keys of the sharded keyspace', async () => {
  const cluster = await RealCluster.start();
  const client = await cluster.connect();
  const keys = Array.from({ length: 300 }, (_, at) => `{tag}${String(at).padStart(95, '0')}`);
  await cluster.settle(Promise.all(keys.map((key) => client.put(key, 'value'))));
  await cluster.settle(client.delete(keys[0] ?? ''));
  const vshard = vshardOfKey(utf8Encode('tag'));
  const group = client.layout.vshards[vshard] ?? 0;
  await cluster.settle(client.put('{tag}pinned', 'value', { keyspace: group }));

  const { leader } = (await cluster.settle(client.admin.groups())).find((one) => one.group === group) ?? {};
  const answers = await cluster.settle(client.admin.statuses());
  const endpoint = answers.find((one) => one.reachable && one.report.id === leader)?.endpoint ?? '';
  expect(await cluster.settle(client.admin.vshards(endpoint))).toEqual([{ vshard, requests: 301, keys: 0, bytes: 0 }]);
  expect(await cluster.settle(client.admin.vshards(endpoint, { groups: [group, group] }))).toMatchObject([
    { vshard, keys: 299, bytes: expect.toSatisfy((bytes: number) => bytes > 299 * 100 && bytes < 299 * 500) },
  ]);
  await expect(cluster.settle(client.admin.vshards(endpoint, { groups: [99] }))).rejects.toThrow('GroupNotFound');
});
