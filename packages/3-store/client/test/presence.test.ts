import { describe, expect, test } from 'vitest';
import type { KeyValuePair } from '../src/index.js';
import { clientProcess, loopOver, start } from './lock-cluster.js';

describe('a registered key', () => {
  test('is written again after a delete or a revocation, with its last valid value', async () => {
    const cluster = await start(1);
    const client = await cluster.connect();
    const registration = await cluster.settle(client.register('worker', 'a', { ttlMs: 600_000 }));
    await cluster.settle(registration.update('b'));
    await expect(registration.update(new Uint8Array(1_100_000))).rejects.toThrow('LimitExceeded');
    for (const end of ['delete', 'revoke']) {
      const { lease } = (await cluster.settle(client.get('worker'))) as KeyValuePair;
      await cluster.settle<unknown>(end === 'delete' ? client.delete('worker') : client.leases.revoke(lease));
      await cluster.virtual.advance(100);
      expect((await cluster.settle(client.get('worker')))?.text()).toBe('b');
    }
    await cluster.settle(registration.release());
    await cluster.virtual.advance(2_000);
    expect(await cluster.settle(client.leases.list())).toEqual([]);
  });

  test('belongs to the later of two registrants, and returns to the earlier one when the later one ends', async () => {
    const cluster = await start(2);
    const old = await clientProcess(cluster, 'old');
    const [fresh, reader] = [await cluster.connect(), await cluster.connect()];
    const { seen } = loopOver(reader.watch('worker').events(), ({ type, kv }) => (type === 'put' ? kv.text() : type));
    await cluster.virtual.advance(100);
    await cluster.settle(old.client.register('worker', 'old', { ttlMs: 2_000 }));
    await cluster.settle(fresh.register('worker', 'new', { ttlMs: 2_000 }));
    old.runtime.pause();
    await cluster.virtual.advance(4_000);
    old.runtime.resume();
    await cluster.virtual.advance(4_000);
    await cluster.settle(fresh.close());
    await cluster.virtual.advance(4_000);
    expect(seen).toEqual(['old', 'new', 'delete', 'old']);
  });

  test.each([
    ['its leader dies', 0],
    ['a write times out', 40_000],
  ])('ends with the last of many updates while %s, and skips those that nobody needs', async (_, outageMs) => {
    const cluster = await start(5);
    const [client, reader] = [await cluster.connect(), await cluster.connect()];
    const registration = await cluster.settle(client.register('cursor', '0', { ttlMs: 600_000 }));
    const { seen } = loopOver(reader.watch('cursor').events(), ({ type, kv }) =>
      type === 'put' ? Number(kv.text()) : -1,
    );
    for (const [round, name] of ['n1', 'n2', 'n3'].entries()) {
      const down = outageMs === 0 ? [name] : ['n1', 'n2', 'n3'].filter((other) => other !== name);
      const updates = [];
      for (let step = 1; step <= 20; step++) {
        if (step === 4) for (const each of down) cluster.node(each).crash('none');
        updates.push(registration.update(String(20 * round + step)));
        await cluster.virtual.advance(step % 2 === 0 ? 16 : 0);
      }
      await cluster.virtual.advance(outageMs);
      for (const each of down) await cluster.node(each).start();
      await cluster.settle(Promise.all(updates));
      await cluster.virtual.advance(10_000);
      expect((await cluster.settle(client.get('cursor')))?.text()).toBe(String(20 * round + 20));
    }
    expect(seen).toEqual(seen.toSorted((a, b) => a - b));
    expect(seen.length).toBeLessThan(45);
  });

  test('is never absent after an outage longer than its lease', async () => {
    const cluster = await start(3);
    const client = await cluster.connect();
    await cluster.settle(client.register('worker', 'a'));
    const before = await cluster.settle(client.get('worker'));
    for (const name of ['n1', 'n2']) cluster.node(name).crash('none');
    await cluster.virtual.advance(25_000);
    for (const name of ['n1', 'n2']) await cluster.node(name).start();
    await cluster.virtual.advance(15_000);
    expect((await cluster.settle(client.get('worker')))?.createRevision).toBe(before?.createRevision);
  });
});

test('slow consumers of follow and observe get the latest state', async () => {
  const cluster = await start(4);
  const client = await cluster.connect();
  const leadership = await cluster.settle(client.elect('job'));
  const workers = client.follow({ prefix: 'worker/' })[Symbol.asyncIterator]();
  const leaders = client.observe('job')[Symbol.asyncIterator]();
  const first = await cluster.settle(workers.next());
  await cluster.settle(leaders.next());
  for (let number = 1; number <= 20; number++) {
    const calls = [
      client.put(`worker/${number}`, ''),
      client.delete(`worker/${number - 1}`),
      leadership.proclaim(`v${number}`),
    ];
    await cluster.settle(Promise.all(calls));
  }
  await cluster.virtual.advance(100);
  expect(first.value.size).toBe(0);
  expect([...(await cluster.settle(workers.next())).value.keys()]).toEqual(['worker/20']);
  expect((await cluster.settle(leaders.next())).value).toEqual({ value: 'v20', token: leadership.token });
});

test('names, keys and values may be any bytes', async () => {
  const cluster = await start(5);
  const client = await cluster.connect();
  const names = [Uint8Array.of(0xfe), Uint8Array.of(0xff), Uint8Array.of(0xff, 0x7d), '\uFFFD', 'ÿ'];
  for (const name of names) {
    await cluster.settle(
      Promise.all([client.elect(name, { value: name }), client.register(name, name, { keyspace: 1 })]),
    );
  }
  const leaders = loopOver(client.observe(names[0]!), (leader) => leader?.bytes);
  const keys = loopOver(client.follow({ prefix: '' }, { keyspace: 1 }), (pairs) => [...pairs.keys()]);
  await cluster.virtual.advance(100);
  expect(leaders.seen.map((bytes) => [...bytes!])).toEqual([[0xfe]]);
  expect(keys.seen).toEqual([['ÿ', '\uFFFD', '\uDCFE', '\uDCFF', '\uDCFF}']]);
});
