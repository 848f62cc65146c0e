import { defineMachine } from '@flotilla/machine';
import { expect, expectTypeOf, test } from 'vitest';
import { NO_KEY } from '@flotilla/client';
import { firstOf, withCluster } from '../test/machine-scene.js';

const list = defineMachine({
  initial: () => ({ items: [] as string[] }),
  commands: {
    push: (state, item: string) => state.items.push(item),
    remind(_, count: number) {
      for (let n = 0; n < count; n++) this.schedule(this.now + 1e9, 'push', 'later');
    },
  },
  queries: { items: (state) => state.items },
});
const set = defineMachine({
  previous: list,
  migrate: ({ items }) => new Set(items),
  initial: () => new Set<string>(),
  commands: { push: (state, item: string) => state.add(item).size },
  queries: { items: (state) => [...state] },
});
const counter = defineMachine({ initial: () => ({ total: 0 }), commands: { add: (state) => ++state.total } });

const rows = defineMachine({
  initial: () => ({ rows: [] as { votes: number; text: string }[] }),
  commands: {
    fill: (state, bytes: number) => state.rows.push(...['a', 'b'].map((x) => ({ votes: 0, text: x.repeat(bytes) }))),
    vote: (state) => state.rows[0]!.votes++,
  },
});

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found = [];
  for await (const item of items) found.push(item);
  return found;
}

test('a client without the code calls in order, and a wrong name fails alone', () =>
  withCluster(list, async ({ cluster }) => {
    const one = await Promise.resolve(cluster.client.machine<typeof list>().of('a'));
    expectTypeOf(one.push).toEqualTypeOf<(item: string) => Promise<number>>();
    const untyped = cluster.client.machine().of('a');
    const items = Array.from({ length: 600 }, (_, n) => `${n}`);
    const calls = items.flatMap((item) =>
      item === '9' ? [untyped['pusj']!(), one.items(), one.push(item)] : one.push(item),
    );
    expect((await Promise.allSettled(calls)).filter(({ status }) => status === 'rejected')).toMatchObject([
      { reason: { code: 'InvalidArgument', message: expect.stringContaining('no command or query "pusj"') } },
    ]);
    expect(await one.items()).toEqual(items);
    await expect(cluster.client.machine<typeof list>('lost').of('a').items()).rejects.toThrow('no machine "lost"');
  }));

test('the first command of a distant client takes one round trip, and its first query writes nothing', () =>
  withCluster(list, async ({ cluster, wait }) => {
    await cluster.settled();
    await wait(2_000);
    await using db = await cluster.connect();
    await db.put('to reach the leader', '');
    const leader = cluster.node(await cluster.leader('a'));
    const { lastIndex } = leader.groupStatus(1);
    expect(await db.machine<typeof list>().of('a').items()).toEqual([]);
    await wait(100);
    expect(leader.groupStatus(1).lastIndex).toBe(lastIndex);

    cluster.network.setLatency(100);
    for (const from of cluster.names) for (const to of cluster.names) cluster.network.setLatency(1, from, to);
    const pushed = db.machine<typeof list>().of('a').push('x');
    expect(await Promise.race([pushed, wait(250)])).toBe(1);
  }));

test('a client follows an instance from before its creation to after its removal, through a crash', () =>
  withCluster(list, async ({ cluster }) => {
    const lists = cluster.client.machine<typeof list>();
    const long = 'x'.repeat(700_000);
    const crash = async () => cluster.crash(await cluster.leader('a'));
    const steps = [
      () => lists.of('a').push(long),
      () => crash().then(() => lists.of('a').push('b')),
      () => lists.remove('a'),
    ];
    const seen = [];
    for await (const { items } of lists.follow('a')) {
      seen.push(items.map(({ length }) => length));
      if ((await steps.shift()?.()) === undefined) break;
    }
    expect(seen).toEqual([[], [700_000], [700_000, 1], []]);
  }));

test.each([1, 10_000, 100_000])('what a follower does to a state of %i bytes reaches no other state', (bytes) =>
  withCluster(
    rows,
    async ({ cluster }) => {
      const instances = cluster.client.machine<typeof rows>();
      await instances.of().fill(bytes);
      const [one, other] = [0, 1].map(() => instances.follow()[Symbol.asyncIterator]());
      const first = (await one!.next()).value as ReturnType<typeof rows.initial>;
      first.rows.reverse();
      first.rows[0]!.text = 'edited';
      await instances.of().vote();
      const { state } = (await instances.show())!;
      expect(state.rows.map(({ votes }) => votes)).toEqual([1, 0]);
      expect([(await one!.next()).value, (await other!.next()).value]).toEqual([state, state]);
    },
    { nodes: 1 },
  ),
);

test('each of many followers gets its own copy of a state, and an edit reaches no later follower or state', () =>
  withCluster(
    rows,
    async ({ cluster, wait }) => {
      await cluster.of().fill(10_000);
      const followers = Array.from({ length: 10 }, () => cluster.follow()[Symbol.asyncIterator]());
      const next = () =>
        Promise.all(followers.map(async (each) => (await each.next()).value as ReturnType<typeof rows.initial>));
      await next();
      for (const votes of [1, 2]) {
        const [states] = await Promise.all([next(), wait(10).then(() => cluster.of().vote())]);
        expect([new Set(states.map((state) => state.rows[0])).size, states[0]!.rows[0]!.votes]).toEqual([10, votes]);
        states[0]!.rows.reverse();
        expect((await firstOf(cluster.follow())).rows[0]!.votes).toBe(votes);
      }
    },
    { nodes: 1 },
  ));

test('a follower gets nothing for a command that changes only timers', () =>
  withCluster(
    list,
    async ({ cluster, wait }) => {
      await cluster.of('a').push('x');
      const states = cluster.follow('a')[Symbol.asyncIterator]();
      await states.next();
      const next = states.next();
      await cluster.of('a').remind(1);
      await wait(100);
      await cluster.of('a').push('y');
      expect((await next).value).toEqual({ items: ['x', 'y'] });
    },
    { nodes: 1 },
  ));

test('a client reaches functions named like the methods of Object, and can still print an instance', () =>
  withCluster(
    defineMachine({ initial: () => ({}), commands: { valueOf: () => 1 }, queries: { toString: () => 'text' } }),
    async ({ cluster }) => {
      const one = cluster.client.machine().of('a');
      expect([await one['valueOf']!(), await one['toString']!()]).toEqual([1, 'text']);
      expect([String(one as unknown), JSON.stringify(one)]).toEqual(['[object Object]', '{}']);
    },
    { nodes: 1 },
  ));

test('a query knows its key and the time', () =>
  withCluster(
    defineMachine({
      initial: () => ({}),
      commands: {
        now() {
          return this.now;
        },
      },
      queries: {
        about() {
          return [this.key, this.now] as const;
        },
      },
    }),
    async ({ cluster, wait }) => {
      const begun = await cluster.of('a').now();
      await wait(1_000);
      const [key, now] = await cluster.of('a').about();
      expect([key, Math.round((now - begun) / 1_000)]).toEqual(['a', 1]);
    },
    { nodes: 1 },
  ));

test('a client gets the version in which commands run, also for an instance that is not migrated yet', () =>
  withCluster(list, async ({ cluster, lead, wait }) => {
    const lists = cluster.client.machine<typeof list>();
    await lists.of('a').push('x');
    await lists.of('large').push('x'.repeat(1_000_000));
    for (const letter of 'yz') await lists.of('large').push(letter.repeat(1_000_000));
    await cluster.restart('n1', { machine: set });
    await lead('n1');
    expect([await lists.of('a').push('x'), await firstOf(lists.follow('a'))]).toEqual([2, { items: ['x', 'x'] }]);
    for (const name of ['n2', 'n3']) await cluster.restart(name, { machine: set });
    await wait(1_000);
    expect([await lists.of('a').items(), await firstOf(lists.follow('a'))]).toEqual([['x'], new Set('x')]);
    expect(await lists.show('a')).toMatchObject({ state: new Set('x'), version: 1 });
    expect(await firstOf(lists.follow('large'))).toHaveProperty('size', 3);
  }));

test('a second machine works as soon as one member has it, and the first keeps its instances', () =>
  withCluster(list, async ({ cluster, lead }) => {
    await cluster.of('a').push('x');
    await cluster.restart('n2', { machine: list, machines: { counter } });
    await lead('n1');
    const counters = cluster.client.machine<typeof counter>('counter');
    expect([await counters.of('a').add(), await cluster.of('a').push('y')]).toEqual([1, 2]);
    expect([await counters.remove('a'), await cluster.of('a').items()]).toEqual([true, ['x', 'y']]);
  }));

test('a single machine that is given a name refuses calls, until its old instances are removed', () =>
  withCluster(
    list,
    async ({ cluster, wait }) => {
      await cluster.of('a').push('x');
      await cluster.restart('n1', { machines: { list, counter } });
      const lists = cluster.client.machine<typeof list>('list');
      await expect(lists.of('a').items()).rejects.toThrow('Keep that in the option machine');
      await wait(500);
      await expect(lists.of('b').push('y')).rejects.toMatchObject({ code: 'InvalidConfig' });
      await cluster.client.machine().remove('a');
      await wait(500);
      expect(await lists.of('a').push('y')).toBe(1);
    },
    { nodes: 1 },
  ));

test('each instance is listed once, under its own machine, whatever its key and its number of timers', () =>
  withCluster(
    list,
    async ({ cluster }) => {
      const lists = cluster.client.machine<typeof list>();
      const keys = [NO_KEY, '%', 'a', 'a/timer/', 'a}', 'ab', '{ä}'];
      await Promise.all(keys.map((key) => lists.of(key).remind(key === 'ab' ? 2_500 : 1)));
      await cluster.client.machine<typeof counter>('counter').of('other').add();
      expect((await all(lists.list())).map(String).toSorted()).toEqual(keys.map(String).toSorted());
      expect([await all(lists.list({ prefix: 'a}' })), await all(lists.list({ prefix: '%' }))]).toEqual([
        ['a}'],
        ['%'],
      ]);
      expect(await lists.show('ab')).toMatchObject({ timerCount: 2_500, timers: { length: 100 } });
    },
    { nodes: 1, config: { numGroups: 3 }, machines: { counter } },
  ));
