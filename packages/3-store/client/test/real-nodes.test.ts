import { utf8Encode } from '@flotilla/bytes/internal';
import { vshardOfKey } from '@flotilla/routing';
import { describe, expect, test } from 'vitest';
import { RealCluster } from './real-cluster.js';

describe('with real nodes', () => {
  test('written keys can be read, scanned in order, changed in transactions and watched', async () => {
    const cluster = await RealCluster.start();
    const client = await cluster.connect();
    const watch = client.watch({ prefix: 'k' }, { prevKv: true });
    await cluster.settle(watch.started);
    const keys = Array.from({ length: 60 }, (_, at) => `k${String(at).padStart(3, '0')}`);
    await cluster.settle(Promise.all(keys.map((key) => client.put(key, `${key}!`))));
    const page = await cluster.settle(client.range({ prefix: 'k' }, { limit: 25 }));
    expect(page.kvs.map((pair) => pair.text())).toEqual(keys.slice(0, 25).map((key) => `${key}!`));
    // The next page is read at the revisions of the first, regardless of later writes.
    await cluster.settle(client.delete({ prefix: 'k' }));
    const rest = await cluster.settle(client.range({ prefix: 'k' }, { limit: 100, cursor: page.cursor as string }));
    expect(rest.kvs.map((pair) => pair.keyText())).toEqual(keys.slice(25));
    expect((await cluster.settle(client.range({ prefix: 'k' }))).count).toBe(0);
    const seen: string[] = [];
    const follow = (async () => {
      for await (const { type, kv } of watch.events()) {
        seen.push(`${type} ${kv.keyText()}`);
        if (seen.length === 120) return;
      }
    })();
    await cluster.settle(follow);
    expect(seen.filter((text) => text.startsWith('put')).toSorted()).toEqual(keys.map((key) => `put ${key}`));
    expect(seen.filter((text) => text.startsWith('delete')).toSorted()).toEqual(keys.map((key) => `delete ${key}`));
    await cluster.settle(client.close());
  });

  test('an idle session expires on the servers, and the next write opens a new one', async () => {
    const cluster = await RealCluster.start({ seed: 5 });
    const client = await cluster.connect({ requestTimeoutMs: 2_000, sessionTtlMs: 4_000 });
    await cluster.settle(client.put('a', '1'));
    await cluster.virtual.advance(30_000);
    await cluster.settle(client.put('a', '2'));
    const pair = await cluster.settle(client.get('a'));
    expect([pair?.text(), pair?.version]).toEqual(['2', 2]);
  });

  test('the admin client lists all nodes and groups while a node is down, and transfers leadership', async () => {
    const cluster = await RealCluster.start({ seed: 6 });
    const admin = cluster.admin();
    const up = await cluster.settle(admin.statuses());
    expect(up.map((answer) => answer.reachable && answer.report.lifecycle)).toEqual(['ready', 'ready', 'ready']);
    expect((await cluster.settle(admin.members.list())).map(({ id }) => id)).toEqual([1, 2, 3]);
    const [, first] = await cluster.settle(admin.groups());
    expect(first).toMatchObject({ group: 1, voters: [1, 2, 3] });
    const to = [1, 2, 3].find((id) => id !== first?.leader) as number;
    await cluster.settle(admin.transfer(1, to));
    expect((await cluster.settle(admin.groups()))[1]?.leader).toBe(to);
    cluster.node('n2').crash('none');
    const down = await cluster.settle(admin.statuses());
    expect(down.map((answer) => answer.reachable)).toEqual([true, false, true]);
    expect(down[1]).toMatchObject({ id: 2, endpoint: 'mem://n2:1', error: { code: expect.any(String) } });
    expect((await cluster.settle(admin.nodeStatus('mem://n1:1'))).id).toBe(1);
    await cluster.settle(admin.close());
  });
});

test.each(['can no longer reach the others', 'is cut off from everyone'])(
  'a follower read tries another replica within a second if its replica %s',
  async (fault) => {
    const cluster = await RealCluster.start({ config: { numGroups: 1 } });
    const client = await cluster.connect();
    await cluster.settle(client.put('key', 'value'));
    const cutOff = cluster.all.find((node) => !node.leads(1))!;
    const read = () => client.get('key', { consistency: 'follower', timeoutMs: 800 });
    await cluster.settle(Promise.all([read(), read(), read()]));
    if (fault === 'is cut off from everyone') cluster.network.isolate(cutOff.name);
    else for (const { name } of cluster.all) if (name !== cutOff.name) cluster.network.cut(cutOff.name, name);
    for (let round = 0; round < 24; round++) {
      const pairs = await cluster.settle(Promise.all([read(), read(), read()]));
      expect(pairs.map((pair) => pair?.text())).toEqual(['value', 'value', 'value']);
      await cluster.virtual.advance(300);
    }
  },
);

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
