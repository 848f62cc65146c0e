// What the replicas of a typed machine do at cluster level 3, where each runs the calls, when their code differs.
import { defineMachine } from '@flotilla/machine';
import { expect, test } from 'vitest';
import { firstOf, withCluster as withAnyCluster } from '../test/machine-scene.js';

const withCluster: typeof withAnyCluster = (machine, steps) =>
  withAnyCluster(machine, steps, { config: { numGroups: 1, maxClusterLevel: 3 } });

const initial = () => ({ sum: 0 });
const add = (state: { sum: number }, amount: number) => (state.sum += amount);
const queries = { sum: (state: { sum: number }) => state.sum };
const counter = defineMachine({ initial, commands: { add }, queries });
const wrong = defineMachine({ initial, commands: { add: (state, amount: number) => add(state, amount + 1) }, queries });

test.each(['leader', 'follower'])('a %s whose state differs stops, and serves again with the right code', (role) =>
  withCluster(counter, async ({ cluster, stopped, wait }) => {
    await cluster.restart('n3', { machine: wrong });
    await cluster.settled();
    await cluster.node('n1').transfer(1, cluster.node(role === 'leader' ? 'n3' : 'n1').nodeId);
    await cluster.of('a').add(1);
    await wait(1_500);
    expect([...stopped]).toEqual([['n3', expect.stringContaining('differs from that of member')]]);
    expect(await cluster.of('a').add(1)).toBe(2);
    for (let read = 0; read < 6; read++) expect(await cluster.of('a', { consistency: 'local' }).sum()).toBeLessThan(3);
    stopped.clear();
    await cluster.restart('n3', { machine: counter });
    await wait(1_500);
    await cluster.crash('n1');
    expect(await cluster.of('a').add(1)).toBe(3);
    expect(stopped.size).toBe(0);
  }),
);

test('a difference in a snapshot is found after a restart, without a further command', () =>
  withCluster(counter, async ({ cluster, stopped, wait }) => {
    await cluster.restart('n3', { machine: wrong });
    await wait(1_000);
    await cluster.of('a').add(1);
    const applied = (name: string) => cluster.node(name).groupStatus(1).appliedIndex;
    await cluster.until('applying the command', () => applied('n3') === Math.max(applied('n1'), applied('n2')));
    await cluster.node('n3').snapshotNow(1);
    await wait(1_500);
    stopped.clear();
    await cluster.restart('n3', { machine: counter });
    await wait(1_500);
    expect([...stopped.keys()]).toEqual(['n3']);
  }));

test('two replicas that differ both stop while the third is down', () =>
  withCluster(counter, async ({ cluster, stopped, wait }) => {
    await cluster.restart('n3', { machine: wrong });
    await cluster.crash('n2');
    await cluster.of('a').add(1);
    await wait(12_000);
    expect([...stopped.keys()].sort()).toEqual(['n1', 'n3']);
  }));

test('a new command is refused until all members have it, and a member that loses it again stops', () =>
  withCluster(counter, async ({ cluster, stopped, wait }) => {
    const machine = defineMachine({ initial, commands: { add, clear: (state) => (state.sum = 0) }, queries });
    await cluster.restart('n1', { machine });
    const upgraded = await cluster.restart('n2', { machine });
    await upgraded.of().add(5);
    await expect(upgraded.of().clear()).rejects.toThrow('has no command "clear"');
    await cluster.restart('n3', { machine });
    await upgraded.of().clear();
    expect([await upgraded.of().sum(), stopped.size]).toEqual([0, 0]);
    await cluster.restart('n3', { machine: counter }).catch(() => undefined);
    await wait(1_000);
    expect([...stopped]).toEqual([['n3', expect.stringContaining('the command "clear", which the code of this')]]);
  }));

test('the shape of the state changes while commands go on, and each is counted once', () =>
  withCluster(counter, async ({ cluster, stopped, wait }) => {
    const machine = defineMachine({
      previous: counter,
      migrate: ({ sum }) => ({ amounts: [sum] }),
      initial: () => ({ amounts: [] as number[] }),
      commands: { add: (state, amount: number) => void state.amounts.push(amount) },
      queries: { amounts: (state) => state.amounts },
    });
    await cluster.of('idle').add(7);
    for (const name of cluster.names) {
      await cluster.of('busy').add(1);
      const upgraded = await cluster.restart(name, { machine });
      await upgraded.of('busy').add(10);
      await wait(1_000);
    }
    // This member runs the whole log again, the old commands with the old code.
    const upgraded = await cluster.restart('n1', { machine });
    await wait(1_500);
    expect([await upgraded.of('busy').amounts(), await upgraded.of('idle').amounts()]).toEqual([[23, 10], [7]]);
    expect(stopped.size).toBe(0);
  }));

test('a large state is followed through its stored calls and its saves', () => {
  const list = defineMachine({
    initial: () => ({ padding: 'x'.repeat(5_000), items: [] as number[] }),
    commands: { push: (state, item: number) => state.items.push(item) },
  });
  return withCluster(list, async ({ cluster }) => {
    let pushed = 0;
    for await (const { items } of cluster.follow('a')) {
      expect(items).toEqual(Array.from({ length: pushed }, (_, at) => at));
      if (pushed === 15) break;
      await cluster.of('a').push(pushed++);
    }
  });
});

test('at level 4, logged and stored calls are saved as state, so that the code can then be edited', () => {
  const account = (fee: number) =>
    defineMachine({
      initial: () => ({ balance: 100, notes: '' }),
      commands: {
        note: (state, bytes: number) => void (state.notes = 'x'.repeat(bytes)),
        take: (state, amount: number) => (state.balance -= amount + fee),
      },
    });
  const config = { numGroups: 1, maxClusterLevel: 3 };
  const keys = ['small', 'large', 'busy'];
  return withAnyCluster(
    account(0),
    async ({ cluster, stopped, wait }) => {
      const storedCalls = async () => (await cluster.client.range({ prefix: '_machine/{large}/call/' })).kvs.length;
      await cluster.of('large').note(600_000);
      for (const key of keys) await cluster.of(key).take(30);
      expect(await storedCalls()).toBe(1);
      config.maxClusterLevel = 4;
      for (const name of cluster.names) {
        await Promise.all([
          cluster.restart(name, { machine: account(0) }),
          cluster.of('busy').take(1),
          cluster.of('busy').take(1),
        ]);
      }
      await wait(2_000);
      expect(await storedCalls()).toBe(0);
      for (const name of cluster.names) await cluster.crash(name);
      await Promise.all(cluster.names.map((name) => cluster.restart(name, { machine: account(5) })));
      const states = await Promise.all(keys.map((key) => firstOf(cluster.follow(key))));
      expect(states.map(({ balance }) => balance)).toEqual([70, 70, 64]);
      expect([await cluster.of('small').take(1), await cluster.of('large').take(1), stopped.size]).toEqual([64, 64, 0]);
    },
    { config },
  );
});
