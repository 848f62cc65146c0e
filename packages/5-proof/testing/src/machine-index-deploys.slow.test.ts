import { defineMachine } from '@flotilla/machine';
import { INDEX_ROOT } from '@flotilla/protocol/internal';
import { expect, test, vi } from 'vitest';
import { byCustomer, type Order, orderWith, place } from '../test/indexed-orders.js';
import { allOf, samplesOf, withCluster } from '../test/machine-scene.js';
import type { LocalCluster } from './index.js';

const plain = orderWith({});
const byCents = orderWith({ by: (state) => state.cents });
const NOW = { timeoutMs: 300 };
const ONE = { nodes: 1 };

const keysOf = async (listing: AsyncIterable<unknown>): Promise<string> => (await allOf(listing)).join('');

/** A write to an index, of an entry or of a mark, changes it. */
async function indexKeysOf({ client }: Pick<LocalCluster, 'client'>): Promise<string[]> {
  return (await allOf(client.scan({ prefix: INDEX_ROOT }))).map((pair) => `${pair.keyText()} ${pair.modRevision}`);
}

test('a changed index is built beside the old one, and each member searches its own, whoever leads', () =>
  withCluster(byCents, async ({ cluster, lead, wait }) => {
    const [old, client] = [cluster.machine(), cluster.client.machine<typeof byCents>()];
    await place(old);
    await old.find('by').page();
    const machine = orderWith({ by: (state) => -state.cents });
    const changed = await cluster.restart('n1', { machine });
    expect(await keysOf(changed.find('by'))).toBe('acebd');
    await lead('n1');
    await old.of('d').set({ cents: 40 });
    await lead('n2');
    await old.of('b').set({ cents: 50 });
    const oldPage = await client.find('by', { limit: 2 }).page();
    expect(await changed.find('by', { cursor: oldPage.cursor }).page()).toMatchObject({ mayHaveGaps: true });
    const all = () => Promise.all([old, client, changed].map((orders) => keysOf(orders.find('by', NOW))));
    expect(await all()).toEqual(['ceadb', 'ceadb', 'bdace']);
    await cluster.restart('n2', { machine });
    await lead('n2');
    expect(await all()).toEqual(['ceadb', 'ceadb', 'bdace']);

    const { cursor } = await changed.find('by', { limit: 2 }).page();
    await cluster.restart('n3', { machine });
    for (let round = 0; round < 20; round++, await wait(100))
      expect([await keysOf(client.find('by', NOW)), await keysOf(changed.find('by', NOW))]).toEqual(['bdace', 'bdace']);
    expect(await changed.find('by', { cursor }).page()).toEqual({ items: ['a', 'c', 'e'], cursor: undefined });
    // In the end it lies where a client of release 0.7 looks for it.
    await wait(70_000);
    const entries = await cluster.client.range({ prefix: `${INDEX_ROOT}entry/` });
    expect(entries.kvs.map((pair) => pair.keyText().split('/')[3])).toEqual(Array(5).fill('by'));
  }));

test('an added index works on its first member, and one that is taken back leaves no key', () =>
  withCluster(plain, async ({ cluster, lead, wait }) => {
    await place(cluster);
    const added = await cluster.restart('n1', { machine: byCents });
    await lead('n2');
    expect(await keysOf(added.find('by'))).toBe('dbcea');
    await cluster.of('d').set({ cents: 99 });
    expect(await keysOf(added.find('by', NOW))).toBe('bcead');
    await cluster.restart('n1', { machine: plain });
    await wait(5_000);
    expect((await cluster.client.range({ prefix: '_machine/' })).count).toBe(5);
  }));

test('a deploy with another text and a migration, but the same entries, writes nothing to the index', () =>
  withCluster(byCents, async ({ cluster, lead, wait }) => {
    await place(cluster);
    await cluster.machine().find('by').page();
    const before = await indexKeysOf(cluster);
    const machine = defineMachine({
      previous: byCents,
      migrate: ({ cents }) => ({ price: { cents } }),
      initial: () => ({ price: { cents: 0 } }),
      commands: { set: (state, { cents = 0 }: Partial<Order>) => void (state.price.cents = cents) },
      indexes: { by: ({ price }) => price.cents },
    });
    for (const name of ['n1', 'n2', 'n3']) {
      const orders = await cluster.restart(name, { machine });
      expect(await keysOf(orders.find('by', { timeoutMs: 1_000 }))).toBe('dbcea');
      await lead(name);
      await orders.of('d').set({ cents: 5 });
    }
    await wait(5_000);
    expect(await indexKeysOf(cluster)).toEqual(before);
  }));

/** The examples miss the order in the middle, and only it has the tag. */
async function placeMany(cluster: Pick<LocalCluster<typeof plain>, 'of'>): Promise<void> {
  await cluster.of('order 5').set({ tags: ['rare'] });
  await Promise.all(Array.from({ length: 1_000 }, (_, at) => cluster.of(`order ${at}x`).set({ customer: 'ada' })));
}
const dear = (state: Order) => (state.cents > 0 ? state.cents : undefined);
const dearOrRare = (state: Order) => (state.tags.includes('rare') ? 0 : dear(state));

test('a difference in one instance of many is found in the background, and the old members keep their index', () =>
  withCluster(orderWith({ by: dear }), async ({ cluster, lead, wait }) => {
    await placeMany(cluster);
    await cluster.machine().find('by').count();
    const changed = await cluster.restart('n1', { machine: orderWith({ by: dearOrRare }) });
    const live = changed.find('by').follow();
    const unsubscribe = live.subscribe(() => undefined);
    await lead('n2');
    for (let round = 0; round < 30; round++, await wait(200))
      expect(await allOf(cluster.machine().find('by', NOW))).toEqual([]);
    expect([await allOf(changed.find('by')), live.getSnapshot().value?.items]).toEqual([['order 5'], ['order 5']]);
    unsubscribe();
  }));

test.for(['n1', 'n2'])('a difference that first shows in a later write of %s parts the members too', (leader) =>
  withCluster(orderWith({ by: dear }), async ({ cluster, lead, wait }) => {
    await cluster.of('a').set({ cents: 1 });
    const changed = await cluster.restart('n1', { machine: orderWith({ by: dearOrRare }) });
    await lead(leader);
    await wait(5_000);
    await cluster.of('b').set({ tags: ['rare'] });
    await wait(2_000);
    expect([await keysOf(cluster.machine().find('by')), await keysOf(changed.find('by'))]).toEqual(['a', 'ba']);
  }),
);

test('a generated or changed initial value makes no other version, and an added one is indexed once it is stored', () => {
  const ticketWith = (more: () => object, indexes: object) =>
    defineMachine({
      initial: (): Record<string, string> => ({ code: crypto.randomUUID(), ...more() }),
      commands: { open: (state) => void (state['status'] = 'open') },
      indexes: { byCode: (state) => state['code'], byStatus: (state) => state['status'], ...indexes },
    });
  return withCluster(
    ticketWith(() => ({ status: 'new' }), {}),
    async ({ cluster, lead }) => {
      for (const key of 'abc') await cluster.of(key).open();
      await cluster.machine().find('byCode').page();
      const before = await indexKeysOf(cluster);
      const byPin = (state: Record<string, string>) => state['pin'];
      const machine = ticketWith(() => ({ status: 'draft', pin: crypto.randomUUID() }), { byPin });
      const first = await cluster.restart('n1', { machine });
      await lead('n2');
      await expect(first.find('byPin' as never, { timeoutMs: 3_000 }).count()).rejects.toMatchObject({
        code: 'NotReady',
      });
      for (const name of ['n2', 'n3']) await cluster.restart(name, { machine });
      expect(await first.find('byPin' as never).count()).toBe(3);
      const ofOld = (keys: string[]) => keys.filter((key) => /byCode|byStatus/.test(key));
      expect(ofOld(await indexKeysOf(cluster))).toEqual(ofOld(before));
    },
  );
});

test('a new revision is never answered from the old entries', () =>
  withCluster(
    orderWith({ by: dear }, { by: 1 }),
    async ({ cluster }) => {
      await placeMany(cluster);
      const changed = await cluster.restart('n1', { machine: orderWith({ by: dearOrRare }, { by: 2 }) });
      expect(await allOf(changed.find('by'))).toEqual(['order 5']);
    },
    ONE,
  ));

test('an index is built anew when only a function that it calls has changed', () => {
  let sign = 1;
  const signed = orderWith({ by: (state) => sign * state.cents });
  return withCluster(
    signed,
    async ({ cluster }) => {
      await place(cluster);
      expect(await keysOf(cluster.machine().find('by'))).toBe('dbcea');
      sign = -1;
      await cluster.restart('n1', { machine: signed });
      expect(await keysOf(cluster.client.machine().find('by'))).toBe('acebd');
    },
    ONE,
  );
});

const byThird = (state: Order): string => state.customer[2 + Number(state.cents < 10)]!.toUpperCase();

test('an index that throws for an old instance says so, holds up no other and no work, and is built once mended', () =>
  withCluster(
    plain,
    async ({ cluster, wait, report }) => {
      const printed = vi.spyOn(console, 'error').mockReturnValue();
      await place(cluster);
      const orders = await cluster.restart('n1', { machine: orderWith({ byCustomer, byThird }) });
      await expect(orders.find('byThird', { timeoutMs: 2_000 }).page()).rejects.toMatchObject({ code: 'NotReady' });
      expect(printed.mock.calls).toEqual([
        [expect.any(String), expect.stringMatching(/byThird.*"d"/), expect.any(TypeError)],
      ]);
      expect(await report()).toMatchObject({
        indexes: [
          { index: 'byCustomer', vshardsLeft: 0, obstacle: null },
          { index: 'byThird', vshardsLeft: 1, instances: 5, obstacle: expect.any(String) },
        ],
      });
      expect(samplesOf(cluster.node('n1'), 'flotilla_machine_index_unbuilt_vshards')).toEqual({
        'default byCustomer': 0,
        'default byThird': 1,
      });
      await orders.of('d').setLater({ cents: 6 });
      await orders.of('d').set({ tags: ['x'] });
      await wait(2_000);
      expect(await allOf(orders.find('byCustomer', { equals: ['bob', 6] }))).toEqual(['d']);
      await orders.remove('d');
      expect(await allOf(orders.find('byThird', { timeoutMs: 20_000 }))).toHaveLength(4);
    },
    ONE,
  ));

test('a caller that makes an index throw is told which, and a timer that does waits for mended code', () =>
  withCluster(
    orderWith({ byThird }),
    async ({ cluster, wait }) => {
      vi.spyOn(console, 'error').mockReturnValue();
      await cluster.of('a').set({ customer: 'ada', cents: 10 });
      await expect(cluster.of('a').set({ cents: 1 })).rejects.toMatchObject({
        name: 'TypeError',
        message: expect.stringMatching(/"byThird".*"a"/),
      });
      await cluster.of('a').setLater({ cents: 2 });
      await wait(5_000);
      expect(await allOf(cluster.machine().find('byThird', { query: 'cents' }))).toEqual([{ key: 'a', result: 10 }]);
      await cluster.restart('n1', { machine: byCents });
      await wait(5_000);
      expect(await cluster.of('a').cents()).toBe(2);
    },
    ONE,
  ));

test.for(['_machine/', '_machine/{'])('instances that are imported from %s are found, and only they', (prefix) =>
  withCluster(
    byCents,
    async ({ cluster }) => {
      const orders = cluster.machine();
      await place(orders);
      const lines = (await allOf(cluster.client.exportLines({ prefix }))).join('');
      for (const key of 'abcde') await orders.remove(key);
      await orders.of('a').set({ cents: 1 });
      await orders.of('f').set({ cents: 7 });
      const changed = await cluster.restart('n1', { machine: orderWith({ by: (state) => -state.cents }) });
      await changed.find('by').page();
      await cluster.client.importLines(lines);
      expect(await keysOf(changed.find('by'))).toBe('acebfd');
    },
    ONE,
  ),
);

test('entries that are missing, as after an import into release 0.7, are written after the next start', () =>
  withCluster(
    byCents,
    async ({ cluster, wait }) => {
      await place(cluster);
      await cluster.machine().find('by').page();
      await cluster.client.delete({ prefix: `${INDEX_ROOT}entry/` });
      await cluster.restart('n1', { machine: byCents });
      await wait(2_000);
      expect(await keysOf(cluster.machine().find('by'))).toBe('dbcea');
    },
    ONE,
  ));

test('a member whose code is taken back joins the old version again', () =>
  withCluster(byCents, async ({ cluster, wait }) => {
    vi.spyOn(console, 'error').mockReturnValue();
    await place(cluster);
    await cluster.restart('n1', { machine: orderWith({ by: (state) => (state.cents === 5 ? NaN : state.cents) }) });
    await wait(5_000);
    await cluster.crash('n1');
    await cluster.restart('n1', { machine: byCents });
    await wait(15_000);
    expect((await indexKeysOf(cluster)).filter((key) => key.includes('/by.'))).toEqual([]);
  }));

test('what migrate generates is indexed as it is stored, and a migrate that throws stops no search of the old code', () => {
  const first = orderWith({ by: (state) => state.cents }, { by: 1 });
  const secondWith = (migrate: (state: Order) => Order, more: object) =>
    defineMachine({
      previous: first,
      migrate,
      initial: first.initial,
      commands: first.commands,
      indexes: { ...first.indexes, ...more },
      indexRevisions: { by: 1 } as never,
    });
  return withCluster(first, async ({ cluster, lead, wait }) => {
    await place(cluster);
    await cluster.restart('n1', { machine: secondWith(() => JSON.parse('{') as Order, {}) });
    await lead('n1');
    await cluster.of('d').set({ cents: 99 });
    await wait(2_000);
    expect(await keysOf(cluster.client.machine().find('by', NOW))).toBe('bcead');
    const machine = secondWith((state) => ({ ...state, customer: crypto.randomUUID() }), { byCustomer });
    for (const name of ['n1', 'n2', 'n3']) {
      await cluster.restart(name, { machine });
      await lead(name);
      await wait(2_000);
    }
    const orders = cluster.client.machine<typeof first>();
    await orders.find('byCustomer' as never, { timeoutMs: 30_000 }).count();
    const equals = (await orders.show('a'))!.state.customer;
    expect(await allOf(orders.find('byCustomer' as never, { equals } as never))).toEqual(['a']);
  });
});

test('members with the same code end up in one version, also if the instance that parted them has changed', () =>
  withCluster(orderWith({ by: dear }), async ({ cluster, wait }) => {
    await place(cluster);
    await cluster.of('f').set({ tags: ['rare'] });
    const machine = orderWith({ by: dearOrRare });
    await (await cluster.restart('n1', { machine })).find('by').page();
    await cluster.remove('f');
    for (const name of ['n2', 'n3']) await cluster.restart(name, { machine });
    await wait(90_000);
    expect((await indexKeysOf(cluster)).filter((key) => key.includes('/by.'))).toEqual([]);
  }));

test('a date that migrate stamps is stored once it is indexed', () => {
  let today = '2030-01-01';
  const { initial, commands } = plain;
  const machine = defineMachine({
    previous: plain,
    migrate: (state) => ({ ...state, customer: today }),
    initial,
    commands,
    indexes: { byCustomer },
  });
  return withCluster(plain, async ({ cluster, wait }) => {
    await place(cluster);
    for (const name of ['n1', 'n2', 'n3']) await (await cluster.restart(name, { machine })).find('byCustomer').page();
    await wait(5_000);
    today = '2030-01-02';
    expect((await cluster.client.machine<typeof machine>().show('a'))?.state.customer).toBe('2030-01-01');
  });
});

test('members share an index of a time that migrate reads, although their clocks differ', () => {
  const { initial, commands } = plain;
  let clock = () => 0;
  const stamping = (aheadMs: number) =>
    defineMachine({
      previous: plain,
      migrate: (state) => ({ ...state, cents: clock() + aheadMs }),
      initial,
      commands,
      indexes: { by: (state) => state.cents },
    });
  return withCluster(plain, async ({ cluster, wait, runtime }) => {
    clock = () => Math.floor(runtime.now());
    await place(cluster);
    for (const [at, name] of ['n1', 'n2', 'n3'].entries()) {
      await cluster.restart(name, { machine: stamping(1_900_000_000_001 + 7 * at) });
      await wait(5_000);
    }
    expect((await indexKeysOf(cluster)).filter((key) => key.includes('/by.'))).toEqual([]);
    expect(await keysOf(cluster.client.machine<ReturnType<typeof stamping>>().find('by', NOW))).toHaveLength(5);
  });
});

test.for([
  [600, 4],
  [400, 100],
] as const)(
  'a new index leaves the old one alone if an instance has %i entries of %i bytes in each',
  ([count, length]) => {
    const tags = (state: Order) => new Set(state.tags);
    const texts = Array.from({ length: count }, (_, at) => `${at}`.padStart(length, 'x'));
    const search = { equals: texts[0]!, ...NOW };
    return withCluster(
      orderWith({ tags }),
      async ({ cluster, wait }) => {
        await cluster.of('f').set({ tags: texts });
        await cluster.machine().find('tags').page();
        const orders = await cluster.restart('n1', { machine: orderWith({ tags, labels: tags }) });
        await wait(5_000);
        await orders.of('f').set({ cents: 1 });
        expect(await keysOf(orders.find('tags', search))).toBe('f');
        expect(await keysOf(orders.find('labels', search))).toBe('f');
      },
      ONE,
    );
  },
);

test('members whose migrate gives other dates do not share their entries', () => {
  const { initial, commands } = plain;
  const dated = (customer: string) =>
    defineMachine({
      previous: plain,
      migrate: (state) => ({ ...state, customer }),
      initial,
      commands,
      indexes: { byCustomer },
    });
  return withCluster(plain, async ({ cluster, wait }) => {
    await place(cluster);
    await cluster.restart('n1', { machine: dated('2030-02-01') });
    await wait(3_000);
    const mended = await cluster.restart('n2', { machine: dated('2030-01-02') });
    expect(await keysOf(mended.find('byCustomer', { equals: ['2030-01-02'] }))).toHaveLength(5);
  });
});

test('a build stores no default of the member that leads it', () => {
  const crediting = (credit: number) =>
    defineMachine({
      initial: () => ({ ...plain.initial(), credit }),
      commands: plain.commands,
      indexes: { byCustomer },
    });
  return withCluster(
    plain,
    async ({ cluster }) => {
      await place(cluster);
      await (await cluster.restart('n1', { machine: crediting(1_000) })).find('byCustomer').page();
      const orders = await cluster.restart('n1', { machine: crediting(10) });
      expect((await orders.show('a'))?.state.credit).toBe(10);
    },
    ONE,
  );
});
