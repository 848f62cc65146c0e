import { expect, test } from 'vitest';
import type { Caller } from './caller.js';
import { served, visiting } from './served-cluster.js';

const ONE_GROUP = { config: { numGroups: 1 } };

/** The entries of each page of a listing. */
async function pagesOf(caller: Caller, line: string, field: 'locks' | 'instances'): Promise<object[][]> {
  const pages: object[][] = [];
  for (let next = ''; ;) {
    const page = JSON.parse(await caller.text(line + next)) as Record<typeof field, object[]> & { cursor?: string };
    pages.push(page[field]);
    if (page.cursor === undefined) return pages;
    next = `&cursor=${page.cursor}`;
  }
}

test('locks are listed in pages, with their holders and waiters', () =>
  served(ONE_GROUP, async ({ a, db, sleep }) => {
    await db.lock('job/}', { value: Uint8Array.of(255) });
    await db.lock('job/a', { value: 'ada' });
    for (let waiter = 0; waiter < 24; waiter++) db.lock('job/a').catch(() => {});
    await Promise.all([db.lock(Uint8Array.of(255)), db.elect('leader'), db.put('{lock/job/b}/data', ''), sleep(1_000)]);
    const holder = { value: 'ada', holds: true, shared: false };
    expect(await pagesOf(a, 'GET /locks?limit=2', 'locks')).toMatchObject([
      [
        { name: 'job/}', contenderCount: 1, contenders: [{ valueBase64: '/w==' }] },
        {
          name: 'job/a',
          contenderCount: 25,
          holderCount: 1,
          contenders: [holder, ...Array.from({ length: 19 }, () => ({ holds: false }))],
        },
      ],
      [{ nameBase64: '/w==' }],
    ]);
    expect(await pagesOf(a, 'GET /locks?prefix=job/%7D', 'locks')).toMatchObject([[{ name: 'job/}' }]]);
    expect(await pagesOf(a, 'GET /locks?election=true', 'locks')).toMatchObject([[{ name: 'leader' }]]);
    const { cursor } = await a.json('GET /locks?limit=1');
    expect(await a.verdict(`GET /locks?prefix=other&cursor=${cursor}`)).toBe('422 CursorInvalid');
    expect(await a.verdict('GET /locks?cursor=*')).toBe('422 CursorInvalid');
  }));

test('the holders of a shared lock are counted before the list is cut', () =>
  served(ONE_GROUP, async ({ a, db, sleep }) => {
    await Promise.all(Array.from({ length: 25 }, () => db.lock('report', { shared: true })));
    db.lock('report').catch(() => {});
    await sleep(1_000);
    expect(await pagesOf(a, 'GET /locks?', 'locks')).toMatchObject([[{ contenderCount: 26, holderCount: 25 }]]);
  }));

test('instances are listed once each, however many keys they have', () =>
  served(ONE_GROUP, async ({ a, db, sleep }) => {
    // A new cluster reaches its level a moment after its start.
    await sleep(3_000);
    const parts = Array.from({ length: 450 }, (_, at) => `_machine/hall/{a}/${at}`);
    const heads = ['_machine/hall/{a}', '_machine/hall/{ab}', '_machine/hall/{b}', '_machine/{c}'];
    await Promise.all([...heads, ...parts].map((key) => db.put(key, '')));
    const [ab, first, b] = ['ab', 'a', 'b'].map((key) => ({ machine: 'hall', key }));
    expect(await pagesOf(a, 'GET /instances?limit=3', 'instances')).toEqual([
      [ab, first, b],
      [{ machine: 'default', key: 'c' }],
    ]);
    expect(await pagesOf(a, 'GET /instances?machine=hall&prefix=a&limit=1', 'instances')).toEqual([[first], [ab]]);
    expect(await a.json('GET /instances/count?machine=hall&prefix=a')).toEqual({ count: 2 });
    // A cursor of all machines is not one of a single machine.
    const { cursor } = await a.json('GET /instances?limit=1');
    expect(await a.verdict(`GET /instances?machine=hall&cursor=${cursor}`)).toBe('422 CursorInvalid');
    expect(await a.verdict('GET /instances?prefix=a')).toBe('422 InvalidArgument');
    expect(await a.verdict('GET /instance?machine=hall&key=none')).toBe('404 NotFound');
  }));

test('a scan ends at its limit, or after 4 MiB of values', () =>
  served(ONE_GROUP, async ({ a, db }) => {
    for (const key of ['a', 'b', 'c', 'd', 'e']) await db.put(key, 'x'.repeat(2 ** 20));
    const scanned = async (query: string) => {
      const { kvs, more } = JSON.parse(await a.text(`GET /scan?${query}`)) as { kvs: { key: string }[]; more: boolean };
      return [kvs.map(({ key }) => key).join(''), more];
    };
    expect(await scanned('prefix=')).toEqual(['abcd', true]);
    expect(await scanned('from=d&limit=1')).toEqual(['d', true]);
    expect(await scanned('from=d&limit=2')).toEqual(['de', false]);
  }));

test('a token lists only what its grants name', () =>
  served(ONE_GROUP, async ({ a, db }) => {
    await Promise.all([
      db.keyspace('shop').lock('own/1'),
      db.keyspace('shop').lock('other'),
      db.keyspace('secret').lock('x'),
    ]);
    const ada = visiting(a, 'ada');
    expect(await a.json('GET /keyspaces')).toEqual({ keyspaces: ['secret', 'shop'], count: 2 });
    expect(await ada.json('GET /keyspaces')).toEqual({ keyspaces: ['shop'], count: 1 });
    expect(await pagesOf(ada, 'GET /locks?keyspace=shop&prefix=own', 'locks')).toMatchObject([[{ name: 'own/1' }]]);
    expect(await ada.verdict('GET /locks?keyspace=shop')).toBe('403 PermissionDenied');
    expect(await ada.verdict('GET /locks?keyspace=secret')).toBe('403 PermissionDenied');
  }));
