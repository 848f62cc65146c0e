import { INDEX_ROOT } from '@flotilla/protocol/internal';
import { expect, expectTypeOf, test } from 'vitest';
import { byCustomer, orderWith, place } from '../test/indexed-orders.js';
import { allOf, withCluster } from '../test/machine-scene.js';

const order = orderWith({ byCustomer, byTag: (state) => new Set(state.tags) });
const plain = orderWith({});
const GROUPS = { config: { numGroups: 3 } };

test('an index finds instances by a value, a prefix or a range, in either order, and page by page', () =>
  withCluster(
    order,
    async ({ cluster }) => {
      const orders = cluster.machine();
      await place(orders);
      const find = async (options: Parameters<typeof orders.find<'byCustomer'>>[1]): Promise<string> =>
        (await allOf(orders.find('byCustomer', options))).join('');
      expect(await find({})).toBe('beacd');
      expect(await find({ equals: 'ada' })).toBe('bea');
      expect(await find({ equals: ['ada', 20] })).toBe('e');
      expect(await find({ prefix: 'ada', sortOrder: 'descend' })).toBe('caeb');
      expect(await find({ equals: 'ada', from: 20, to: 30 })).toBe('e');
      expect(await find({ from: 'b', to: 'a' })).toBe('');
      expect(await find({ limit: 2 })).toBe('be');

      const options = { equals: 'ada', limit: 2, sortOrder: 'descend', query: 'cents', args: [2] } as const;
      const first = await orders.find('byCustomer', options).page();
      expectTypeOf(first.items[0]!.result).toEqualTypeOf<number>();
      expect(first.items).toEqual([
        { key: 'a', result: 60 },
        { key: 'e', result: 40 },
      ]);
      await orders.remove('e');
      const second = await cluster.client
        .machine<typeof order>()
        .find('byCustomer', { ...options, cursor: first.cursor })
        .page();
      expect(second).toEqual({ items: [{ key: 'b', result: 20 }], cursor: undefined });
      expect(() => orders.find('byCustomer', { equals: 'bob', cursor: first.cursor })).toThrow(
        expect.objectContaining({ code: 'CursorInvalid' }),
      );
      // @ts-expect-error -- JavaScript callers can pass undefined.
      expect(() => orders.find('byCustomer', { equals: [undefined] })).toThrow(
        expect.objectContaining({ code: 'InvalidArgument' }),
      );
      // @ts-expect-error -- JavaScript callers can pass undefined.
      expect(() => orders.find('byCustomer', { equals: undefined })).toThrow(
        expect.objectContaining({ code: 'InvalidArgument' }),
      );
      // @ts-expect-error -- The machine has no such index.
      await expect(orders.find('byName').page()).rejects.toMatchObject({
        code: 'InvalidArgument',
        details: { argument: 'index' },
      });
    },
    GROUPS,
  ));

test('a list has pages, in either order, and can bring the states, however large', () =>
  withCluster(
    plain,
    async ({ cluster }) => {
      const orders = cluster.client.machine<typeof plain>();
      await place(orders);
      const first = await orders.list({ limit: 3 }).page();
      expect(first.items).toEqual(['a', 'b', 'c']);
      expect(await orders.list({ limit: 2, cursor: first.cursor }).page()).toEqual({
        items: ['d', 'e'],
        cursor: undefined,
      });
      const { cursor } = await orders.list({ limit: 3, sortOrder: 'descend' }).page();
      expect(await allOf(orders.list({ cursor, sortOrder: 'descend' }))).toEqual(['b', 'a']);
      const long = 'x'.repeat(900_000);
      for (const fields of [{ customer: long }, { tags: [long] }, { more: long }]) await orders.of('d').set(fields);
      const states = await allOf(orders.list({ state: true }));
      expect(states.map(({ key, state }) => `${String(key)}${state.cents}`)).toEqual([
        'a30',
        'b10',
        'c20',
        'd5',
        'e20',
      ]);
    },
    GROUPS,
  ));

test('entries change with their state, also in a pipeline, and go with their instance however it is removed', () =>
  withCluster(order, async ({ cluster }) => {
    const [orders, others] = [cluster.machine(), cluster.client.machine<typeof order>()];
    await place(orders);
    await Promise.all([orders.of('a').set({ tags: ['x', 'y'] }), others.of('b').set({ tags: ['y'] })]);
    expect(await allOf(orders.find('byTag'))).toEqual(['a', 'a', 'b']);
    await Promise.all([orders.of('a').set({ tags: ['z'] }), others.of('a').set({ tags: ['x', 'y'] })]);
    const { tags } = (await orders.show('a'))!.state;
    expect(await allOf(orders.find('byTag', { equals: 'z' }))).toEqual(tags[0] === 'z' ? ['a'] : []);
    await orders.of('a').end();
    await orders.remove('b');
    await cluster.client.delete({ prefix: '_machine/{c}' });
    expect(await allOf(orders.find('byCustomer'))).toEqual(['e', 'd']);
    expect((await cluster.client.range({ prefix: `${INDEX_ROOT}entry/` })).count).toBe(2);
  }));

test('a command whose state no index can hold changes nothing', () =>
  withCluster(order, async ({ cluster }) => {
    await expect(cluster.of('a').set({ cents: NaN })).rejects.toMatchObject({ code: 'InvalidArgument' });
    await expect(cluster.of('a').set({ customer: 'x'.repeat(800) })).rejects.toMatchObject({ code: 'LimitExceeded' });
    const tags = Array.from({ length: 1_001 }, (_, at) => `${at}`);
    await expect(cluster.of('a').set({ tags })).rejects.toMatchObject({ code: 'LimitExceeded' });
    expect(await allOf(cluster.machine().list())).toEqual([]);
  }));
