import { expect, test } from 'vitest';
import { keyed, served, visiting, type World } from './served-cluster.js';

const config = { numGroups: 1 };

function keptBytes({ cluster }: World): number {
  return Math.max(...cluster.all.flatMap(({ groups }) => Array.from(groups.sessions(), ({ bytes }) => bytes)));
}

test('no answer is kept for a transaction that only reads, and the others count for their subject', () =>
  served({ config }, async (world) => {
    await world.db.put('{doc}', 'x'.repeat(400_000));
    const ada = visiting(world.a, 'ada', { writeBytesPerHour: 1 });
    const get = { op: 'get', key: '{doc}' };
    for (const key of 'abcd') expect(await keyed(ada, key).json('POST /txn', { do: [get] })).toHaveProperty('results');
    expect(keptBytes(world)).toBeLessThan(500_000);
    const txn = { do: [get, { op: 'delete', key: '{doc}/draft' }] };
    for (const key of 'efg') expect(await keyed(ada, key).json('POST /txn', txn)).toHaveProperty('results');
    expect((await keyed(ada, 'h').json('POST /txn', txn)).error.message).toContain('limit idempotencyBytes of 1048576');
    expect(await keyed(ada, 'e').json('POST /txn', txn)).toHaveProperty('results');
    expect(await keyed(visiting(world.a, 'bob'), 'h').json('POST /txn', txn)).toHaveProperty('results');
  }));

test('sessions take an eighth of the quota, and the subject that keeps most loses its own', () =>
  served({ config }, async (world) => {
    const { a, db, cluster, sleep } = world;
    for (const { groups } of cluster.all) groups.quota.limit([{ quota: 'memory', limit: 8_000_000 }]);
    const add = () => keyed(visiting(a, 'ada'), 'first').json('POST /add/n', 1);
    await add();
    await db.put('doc', 'x'.repeat(100_000));
    const txn = {
      do: [
        { op: 'get', key: 'doc' },
        { op: 'delete', key: '{doc}/draft' },
      ],
    };
    await Promise.all(Array.from({ length: 30 }, (_, key) => keyed(visiting(a, 'eve'), key).json('POST /txn', txn)));
    await sleep(1_100);
    expect(keptBytes(world)).toBeGreaterThan(500_000);
    expect(keptBytes(world)).toBeLessThan(1_000_000);
    expect(await add()).toEqual({ value: 1 });
  }));

test('at visitorQuotaBytes, holders of tokens can add nothing, and can still lock and delete; others write on', () =>
  served({ config, nodeOptions: () => ({ visitorQuotaBytes: 50_000 }) }, async ({ a, db }) => {
    const [ada, bob] = [visiting(a, 'ada'), visiting(a, 'bob')];
    expect(await ada.verdict('PUT /kv/large', 'x'.repeat(60_000))).toBe('200');
    expect(await bob.verdict('PUT /kv/b', '1')).toBe('507 QuotaExceeded');
    expect(await keyed(bob, 1).verdict('POST /add/b', '1')).toBe('507 QuotaExceeded');
    await db.put('own', '1');
    expect(await bob.verdict('POST /lock/job')).toBe('200');
    expect(await keyed(ada, 1).verdict('DELETE /kv/large')).toBe('200');
    expect(await bob.verdict('PUT /kv/b', '1')).toBe('200');
  }));
