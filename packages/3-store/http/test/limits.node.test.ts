import { expect, test } from 'vitest';
import { keyed, served, visiting } from './served-cluster.js';

test('a request is charged once, however many commands it takes', () =>
  served({}, async ({ a, sleep }) => {
    const ada = visiting(a, 'ada', { readsPerSecond: 1, writesPerSecond: 1 });
    const { lock } = await ada.json('POST /lock/job?ttlMs=60000');
    const writes = [
      'PUT /kv/k',
      `PUT /kv/own?keyspace=shop&lock=${lock}`,
      'DELETE /range?prefix=k',
      'POST /lock/own?keyspace=shop',
      `POST /release/${lock}`,
    ];
    for (const line of writes) {
      await sleep(1_000);
      expect(await keyed(ada, line).verdict(line), line).toBe('200');
      expect(await ada.verdict('GET /range?prefix=&atomic=true'), line).toBe('200');
      for (const next of ['GET /kv/k', 'PUT /kv/k']) expect(await ada.verdict(next), line).toBe('429 Overloaded');
    }
  }));

test('Retry-After is the real wait, and a write that can never fit gets 413', () =>
  served({ config: { numGroups: 1 } }, async ({ a, sleep }) => {
    const ada = visiting(a, 'ada', { writeBytesPerHour: 200_000 });
    expect(await ada.verdict('PUT /kv/k', 'x'.repeat(200_000))).toBe('413 LimitExceeded');
    expect(await ada.verdict('PUT /kv/k', 'x'.repeat(199_600))).toBe('200');
    const seconds = Number((await ada.fetch('PUT /kv/k', '')).headers.get('retry-after'));
    expect(await keyed(ada, 'delete').verdict('DELETE /kv/k')).toBe('200');
    await sleep((seconds - 1) * 1_000);
    expect(await ada.verdict('PUT /kv/k', '')).toBe('429 Overloaded');
    await sleep(1_000);
    expect(await ada.verdict('PUT /kv/k', '')).toBe('200');
  }));

test('a refused write creates no keyspace, and costs no bytes', () =>
  served({ config: { numGroups: 1 } }, async ({ a, db, cluster, sleep }) => {
    const ada = visiting(a, 'ada', { writeBytesPerHour: 400 });
    await db.put('full', '');
    for (const line of ['PUT /kv/other', 'POST /lock/other']) {
      expect(await ada.verdict(`${line}?keyspace=shop`)).toBe('403 PermissionDenied');
    }
    for (const { groups } of cluster.all) groups.quota.limit([{ quota: 'memory', limit: 1 }]);
    expect(await ada.verdict('PUT /kv/k')).toBe('507 QuotaExceeded');
    for (const { groups } of cluster.all) groups.quota.limit([]);
    // The leader must hear that its followers have room again.
    await sleep(100);
    expect(await ada.verdict('PUT /kv/k')).toBe('200');
    expect(await ada.verdict('PUT /kv/own?keyspace=shop')).toBe('429 Overloaded');
    expect(await db.keyspaces.list()).toEqual([]);
  }));
