import { expect, test } from 'vitest';
import { RealCluster } from './real-cluster.js';

const KEYS = Array.from({ length: 9 }, (_, at) => `key${at}`);

test('without a quorum, errors name what is missing and stale reads still work, even after a restart', async () => {
  const cluster = await RealCluster.start();
  const client = await cluster.connect();
  for (const key of KEYS) await cluster.settle(client.put(key, key));
  // The groups quiesce, and all replicas catch up.
  await cluster.virtual.advance(10_000);
  const [first, second, survivor] = cluster.all;
  first?.crash('none');
  second?.crash('none');
  await cluster.virtual.advance(3_000);
  const put = client.put('key0', 'late', { timeoutMs: 5_000 }).catch((error: unknown) => error);
  await cluster.virtual.advance(2_000);
  expect(client.waitingFor?.message).toMatch(/group \d has no leader: 1 of 3 voters reachable, 2 needed/);
  expect(await cluster.settle(put)).toMatchObject({
    code: 'Timeout',
    outcome: 'definite',
    cause: { code: 'QuorumLost' },
  });
  const values = async (): Promise<(string | undefined)[]> => {
    const pairs = await cluster.settle(Promise.all(KEYS.map((key) => client.get(key, { consistency: 'stale' }))));
    return pairs.map((pair) => pair?.text());
  };
  expect(await values()).toEqual(KEYS);
  survivor?.crash('none');
  await survivor?.start();
  expect(await values()).toEqual(KEYS);
  await cluster.settle(client.close());
});

test('a paused leader delays a client by one election, and its watch by a few seconds', async () => {
  const cluster = await RealCluster.start();
  const client = await cluster.connect();
  await cluster.settle(client.put('key0', '0'));
  const watch = client.watch({ prefix: 'key' });
  await cluster.settle(watch.started);
  const { group } = await cluster.settle(client.put('key0', '1'));
  const events = watch.events()[Symbol.asyncIterator]();
  expect((await cluster.settle(events.next())).value?.kv.text()).toBe('1');
  cluster.leader(group)?.runtime.pause();
  const frozenAt = cluster.virtual.now();
  await cluster.settle(client.put('key0', '2'));
  expect(cluster.virtual.now() - frozenAt).toBeLessThan(2_000);
  expect((await cluster.settle(events.next())).value?.kv.text()).toBe('2');
  expect(cluster.virtual.now() - frozenAt).toBeLessThan(6_000);
  await cluster.settle(client.close());
});

test('a full disk on any node delays a watch by only a few seconds', async () => {
  const cluster = await RealCluster.start();
  const client = await cluster.connect();
  const watch = client.watch('key0');
  await cluster.settle(watch.started);
  const events = watch.events()[Symbol.asyncIterator]();
  const large = new Uint8Array(1_048_576);
  for (const [at, node] of cluster.all.entries()) {
    const isDiskFull = (): boolean => node.node.readiness().some(({ name, ok }) => name === 'storage' && !ok);
    node.files.capacityBytes = node.files.usedBytes;
    // The node first uses up the space that its log has preallocated.
    while (!isDiskFull()) await cluster.settle(client.put(`large${Math.floor(cluster.virtual.now()) % 8}`, large));
    const fullAt = cluster.virtual.now();
    await cluster.settle(client.put('key0', String(at)));
    expect((await cluster.settle(events.next())).value?.kv.text()).toBe(String(at));
    expect(cluster.virtual.now() - fullAt).toBeLessThan(6_000);
    node.files.capacityBytes = Number.POSITIVE_INFINITY;
    await cluster.until(() => !isDiskFull());
    await cluster.allSettled();
  }
  await cluster.settle(client.close());
});

test('an idle client keeps up when all members are replaced one by one', async () => {
  const cluster = await RealCluster.start();
  const client = await cluster.connect({ endpoints: ['mem://n1:1'] });
  await cluster.settle(client.put('key0', '0'));
  const watch = client.watch('key0');
  await cluster.settle(watch.started);
  const admin = cluster.admin();
  for (const [old, fresh] of [
    ['n3', 'n4'],
    ['n2', 'n5'],
    ['n1', 'n6'],
  ] as const) {
    const joined = await cluster.add(fresh);
    const before = cluster.node(old);
    await cluster.settle(admin.members.list());
    await cluster.settle(admin.members.replace(before.node.nodeId, joined.node.nodeId));
    await cluster.virtual.advance(10_000);
    before.crash('none');
  }
  await cluster.virtual.advance(60_000);
  await cluster.settle(client.put('key0', '1'));
  const { value } = await cluster.settle(watch.events()[Symbol.asyncIterator]().next());
  expect(value?.kv.text()).toBe('1');
  await cluster.settle(client.close());
});
