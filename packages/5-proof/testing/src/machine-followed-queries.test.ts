import type { Live } from '@flotilla/client';
import type { FlotillaError } from '@flotilla/errors';
import { defineMachine } from '@flotilla/machine';
import { expect, expectTypeOf, test } from 'vitest';
import { withCluster } from '../test/machine-scene.js';

let runs = 0;
const list = defineMachine({
  initial: () => ({ items: [] as string[] }),
  commands: { push: (state, item: string) => state.items.push(item) },
  queries: {
    count: ({ items }) => (runs++, items.length),
    find: ({ items }, start: string) => items.findLast((item) => item.startsWith(start)),
    time() {
      return this.now;
    },
    few({ items }) {
      if (items.length > 1) throw new RangeError('too many');
      return items;
    },
  },
});
const doubled = defineMachine({
  previous: list,
  initial: list.initial,
  commands: list.commands,
  queries: { count: ({ items }) => 2 * items.length, last: ({ items }) => items.at(-1) },
});

/** What a loop gets, and then the code or name of the error that ends it. */
function seenOf(results: AsyncIterable<unknown>): unknown[] {
  const seen: unknown[] = [];
  const loop = async (): Promise<void> => {
    for await (const result of results) seen.push(result);
  };
  loop().catch((error: FlotillaError) => seen.push(error.code ?? error.name));
  return seen;
}

test('members and clients get the result of a query whenever it differs, also before and after the life of its instance', () =>
  withCluster(list, async ({ cluster, wait }) => {
    const lists = cluster.client.machine<typeof list>();
    const found = lists.follow('k', { query: 'find', args: ['a'] });
    expectTypeOf(found).toEqualTypeOf<Live<string | undefined>>();
    expectTypeOf(cluster.follow('k', { query: 'count' })).toEqualTypeOf<Live<number>>();
    const untyped = cluster.client.machine().follow('k', { query: 'find', args: ['a'] });
    const loops = [found, untyped, cluster.follow('k', { query: 'find', args: ['a'] })].map(seenOf);
    await wait(100);
    for (const item of ['a1', 'b', 'a1', 'a2']) await Promise.all([lists.of('k').push(item), wait(50)]);
    for (const seen of loops) expect(seen).toEqual([undefined, 'a1', 'a2']);
    await wait(20_000);
    await lists.remove('k');
    await wait(300);
    for (const seen of loops) expect(seen).toEqual([undefined, 'a1', 'a2', undefined]);
  }));

test('a replica asks to hear of each commit at once while a query is followed on it, and only then', () =>
  withCluster(list, async ({ cluster, wait }) => {
    const waiting = (): string[] =>
      cluster.names.filter((name) => {
        const { groups } = cluster.node(name).internals().requireMember().data;
        return [...groups.set.all()].some(({ id, machine }) => id !== 0 && machine.mayLag !== true);
      });
    await wait(100);
    expect(waiting()).toEqual([]);
    seenOf(cluster.client.machine<typeof list>().follow('k', { query: 'count' }));
    await wait(100);
    expect(waiting()).toHaveLength(1);
  }));

test('a follower ends with what its query throws, with a wrong name, and by its signal', () =>
  withCluster(list, async ({ cluster, wait }) => {
    const lists = cluster.client.machine<typeof list>();
    const stop = new AbortController();
    const loops = [
      lists.follow('k', { query: 'few' }),
      // @ts-expect-error -- a command is no query
      lists.follow('k', { query: 'push', args: ['x'] }),
      // @ts-expect-error -- nor on a member
      cluster.follow('k', { query: 'push', args: ['x'] }),
      lists.follow('k', { query: 'find', args: ['x'.repeat(20_000)] }),
      lists.follow('k', { query: 'count', signal: stop.signal }),
    ].map(seenOf);
    await wait(100);
    stop.abort();
    for (const item of 'ab') await Promise.all([lists.of('k').push(item), wait(50)]);
    expect(loops).toEqual([
      [[], ['a'], 'RangeError'],
      ['InvalidArgument'],
      ['InvalidArgument'],
      ['LimitExceeded'],
      [0, 'Aborted'],
    ]);
    // @ts-expect-error -- arguments are an array
    expect(() => lists.follow('k', { query: 'find', args: 'a' })).toThrow('be an array');
    // @ts-expect-error -- without a query, it would show the whole state
    expect(() => lists.follow('k', { args: [] })).toThrow('be the name of a query');
  }));

test('a query of the time runs again every 15 s', () =>
  withCluster(
    list,
    async ({ cluster, wait }) => {
      const seen = seenOf(cluster.follow('k', { query: 'time' }));
      await wait(40_000);
      expect(seen).toHaveLength(3);
    },
    { nodes: 1 },
  ));

test('a store goes on through a new leader, a split and an outage, and says when it is not connected', () =>
  withCluster(list, async ({ cluster, lead, wait }) => {
    const lists = cluster.client.machine<typeof list>();
    const stores = ['a', 'b', 'c', 'd'].map((key) => ({ key, store: lists.follow(key, { query: 'count' }) }));
    for (const { store } of stores) store.subscribe(() => undefined);
    const expectAll = (value: number, connected: boolean): void => {
      const expected = { value, connected, error: undefined, heardAtMs: expect.any(Number) };
      for (const { store } of stores) expect(store.getSnapshot()).toEqual(expected);
    };
    const disturbances = [
      () => lead('n2'),
      () => lead('n3'),
      async () => cluster.network.isolate('n3'),
      async () => cluster.network.restore(),
      () => cluster.client.admin.split(1),
    ];
    for (const [at, disturb] of disturbances.entries()) {
      await wait(500);
      await disturb();
      for (const { key } of stores) await lists.of(key).push('x');
      await wait(4_000);
      expectAll(at + 1, true);
    }
    for (const name of cluster.names) await cluster.crash(name);
    await wait(12_000);
    expectAll(5, false);
    await Promise.all(cluster.names.map((name) => cluster.restart(name)));
    await wait(5_000);
    expectAll(5, true);
  }));

test('after a deploy, followers get the results of the new code, or learn that their query is gone', () =>
  withCluster(list, async ({ cluster, lead, wait }) => {
    const lists = cluster.client.machine<typeof list>();
    await lists.of('k').push('a');
    const loops = [lists.follow('k', { query: 'count' }), lists.follow('k', { query: 'few' })].map(seenOf);
    const upgraded = await cluster.restart('n1', { machine: doubled });
    await lead('n2');
    const early = seenOf(upgraded.follow('k', { query: 'last' }));
    await wait(2_000);
    expect([...loops, early]).toEqual([[1], [['a']], ['a']]);
    for (const name of ['n2', 'n3']) await cluster.restart(name, { machine: doubled });
    await wait(5_000);
    await lists.of('k').push('b');
    await wait(100);
    expect([...loops, early]).toEqual([
      [1, 2, 4],
      [['a'], 'InvalidArgument'],
      ['a', 'b'],
    ]);
  }));

test('many followers share their runs, and leave their client room for commands', () =>
  withCluster(
    list,
    async ({ cluster, wait }) => {
      const loops = Array.from({ length: 2_100 }, () => seenOf(cluster.follow('k', { query: 'count' })));
      await wait(1_000);
      runs = 0;
      for (let n = 0; n < 20; n++) await cluster.of('k', { timeoutMs: 1_000 }).push('x');
      await wait(2_000);
      expect(new Set(loops.map((seen) => seen.at(-1)))).toEqual(new Set([20]));
      expect(runs).toBeLessThan(10);
    },
    { nodes: 1 },
  ));

test('on a slow link, a follower skips results, and gets one that takes longer than a call may', () =>
  withCluster(
    list,
    async ({ cluster, wait }) => {
      cluster.network.setLatency(150);
      cluster.network.setBandwidth(10_000, 'n1', 'client');
      const told: boolean[] = [];
      const onConnection = (isConnected: boolean): void => void told.push(isConnected);
      const seen = seenOf(cluster.follow('k', { query: 'find', args: [''], onConnection }));
      await wait(2_000);
      const one = cluster.of('k', { timeoutMs: 100_000 });
      await one.push('x'.repeat(200_000));
      await Promise.all(['a', 'b', 'c'].map((item) => one.push(item)));
      await wait(30_000);
      expect([seen.map((item) => String(item).slice(0, 2)), told]).toEqual([['un', 'xx', 'c'], [true]]);
    },
    { nodes: 1 },
  ));
