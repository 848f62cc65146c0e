import { toBase64Url, utf8Encode } from '@flotilla/bytes/internal';
import type { Page } from '@flotilla/machine';
import { expect, expectTypeOf, test, vi } from 'vitest';
import { type InstanceKey, NO_KEY } from '@flotilla/client';
import { byCustomer, orderWith, place } from '../test/indexed-orders.js';
import { allOf, withCluster } from '../test/machine-scene.js';

const order = orderWith({ byCustomer });
const GROUPS = { config: { numGroups: 3 } };

test('an instance that matches all the time comes once, wherever it moves between two pages', () =>
  withCluster(
    order,
    async ({ cluster }) => {
      const orders = cluster.machine();
      await place(orders);
      const first = await orders.find('byCustomer', { limit: 2 }).page();
      expect(first.items).toEqual(['b', 'e']);
      await orders.of('b').set({ cents: 99 });
      await orders.of('a').set({ cents: 1 });
      await orders.of('f').set({ customer: 'cy' });
      await orders.remove('c');
      expect(await orders.find('byCustomer', { cursor: first.cursor, query: 'cents' }).page()).toEqual({
        items: [
          { key: 'a', result: 1 },
          { key: 'd', result: 5 },
          { key: 'f', result: 0 },
        ],
        cursor: undefined,
      });
    },
    GROUPS,
  ));

test('a cursor outlives the history, and says so only if an instance may have slipped past it', () =>
  withCluster(order, async ({ cluster }) => {
    const orders = cluster.machine();
    await place(orders);
    const { cursor } = await orders.find('byCustomer', { limit: 2 }).page();
    const compact = async () =>
      cluster.client.compact({
        selector: { prefix: '' },
        cursor: (await cluster.client.range({ prefix: '' })).cursor!,
      });
    await orders.of('f').set({ customer: 'ada' });
    await compact();
    const rest = orders.find('byCustomer', { cursor });
    expect(await rest.page()).toEqual({ items: ['a', 'c', 'd'], cursor: undefined });
    await orders.of('a').set({ cents: 1 });
    expect(await rest.page()).toEqual({ items: ['c', 'd'], cursor: undefined, mayHaveGaps: true });
    expect(await allOf(rest)).toEqual(['a', 'c', 'd']);
  }));

test('a list is in the order of its keys, and refuses a cursor that has a key as it is stored', () =>
  withCluster(
    order,
    async ({ cluster }) => {
      const orders = cluster.client.machine<typeof order>();
      const keys = [NO_KEY, 'an', 'ann', 'anna', 'annabel', 'bob'];
      for (const key of keys.slice(1)) await orders.of(key).set({ cents: 1 });
      await orders.of().set({ cents: 1 });
      const first = await orders.list({ limit: 3 }).page();
      expect([...first.items, ...(await allOf(orders.list({ cursor: first.cursor })))]).toEqual(keys);
      const cursor = `a${toBase64Url(utf8Encode('_machine/{annabel}'))}`;
      expect(() => orders.list({ cursor })).toThrow('not a cursor of this listing');
    },
    GROUPS,
  ));

test('a count is that of a loop', () =>
  withCluster(
    order,
    async ({ cluster }) => {
      const orders = cluster.client.machine<typeof order>();
      await place(orders);
      const listings = [
        orders.find('byCustomer', { equals: 'ada' }),
        orders.find('byCustomer', { limit: 4 }),
        orders.find('byCustomer', { from: 'b', to: 'a' }),
        orders.list(),
        orders.list({ prefix: 'd', limit: 9 }),
      ];
      expect(await Promise.all(listings.map((each) => each.count()))).toEqual([3, 4, 0, 5, 1]);
    },
    GROUPS,
  ));

test('a followed page shows each change of its instances, and no other change costs it a read', () =>
  withCluster(order, async ({ cluster, wait }) => {
    await place(cluster);
    await using client = await cluster.connect();
    const live = client
      .machine<typeof order>()
      .find('byCustomer', { equals: 'ada', limit: 2, query: 'cents' })
      .follow();
    expectTypeOf(live.getSnapshot().value).toEqualTypeOf<
      Page<{ readonly key: InstanceKey; readonly result: number }> | undefined
    >();
    const unsubscribe = live.subscribe(() => undefined);
    const shown = async () => {
      await wait(500);
      const { value, connected } = live.getSnapshot();
      return [
        value?.items.map(({ key, result }) => `${String(key)}${result}`).join(' '),
        value?.cursor !== undefined,
        connected,
      ];
    };
    // Each read of a page counts the marks of its index.
    const range = vi.spyOn(client, 'range');
    const reads = () => range.mock.calls.length;
    await wait(2_000);
    expect(await shown()).toEqual(['b10 e20', true, true]);
    const before = reads();
    for (const cents of [31, 32]) await cluster.of('a').set({ cents });
    await cluster.of('d').set({ cents: 1 });
    await cluster.of('f').set({ customer: 'ada', cents: 40 });
    await cluster.remove('a');
    expect([await shown(), reads()]).toEqual([['b10 e20', true, true], before]);
    await cluster.of('b').set({ cents: 11 });
    expect([await shown(), reads() > before]).toEqual([['b11 e20', true, true], true]);
    await cluster.of('e').set({ customer: 'bob' });
    expect(await shown()).toEqual(['b11 f40', false, true]);
    await cluster.crash(await cluster.leader('b'));
    await cluster.of('g').set({ customer: 'ada' });
    await wait(5_000);
    expect(await shown()).toEqual(['g0 b11', true, true]);
    unsubscribe();
  }));

test('a followed search with states waits for a changed index, and ends with its signal', () =>
  withCluster(
    order,
    async ({ cluster }) => {
      await place(cluster);
      const end = new AbortController();
      const search = cluster.client.machine<typeof order>().find('byCustomer', { limit: 1, state: true });
      const pages = search.follow({ signal: end.signal })[Symbol.asyncIterator]();
      const next = async () => ((await pages.next()).value as Awaited<ReturnType<typeof search.page>>).items;
      expect(await next()).toMatchObject([{ key: 'b', state: { tags: [] } }]);
      await cluster.of('b').set({ tags: ['x'] });
      expect(await next()).toMatchObject([{ key: 'b', state: { tags: ['x'] } }]);
      await cluster.restart('n1', { machine: orderWith({ byCustomer: (state) => state.cents }) });
      expect(await next()).toMatchObject([{ key: 'd' }]);
      end.abort();
      await expect(pages.next()).rejects.toMatchObject({ code: 'Aborted' });
    },
    { nodes: 1 },
  ));
