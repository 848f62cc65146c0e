// What happens to a typed machine when its code is edited, upgraded, or differs between members.
import { defineMachine } from '@flotilla/machine';
import { expect, test } from 'vitest';
import { NO_KEY } from '@flotilla/client';
import { firstOf, withCluster } from '../test/machine-scene.js';

const initial = () => ({ sum: 0 });
const add = (state: { sum: number }, amount: number) => (state.sum += amount);
const queries = { sum: (state: { sum: number }) => state.sum };
const v1 = defineMachine({ initial, commands: { add, report: (state) => add(state, 100) }, queries });
const v2 = defineMachine({
  previous: v1,
  migrate: ({ sum }) => ({ amounts: [sum] }),
  initial: () => ({ amounts: [] as number[] }),
  commands: {
    add: (state, amount: number) => (state.amounts.push(amount), state.amounts.reduce((a, b) => a + b)),
    report: (state) => ({ count: state.amounts.push(100) }),
  },
  queries: { sum: (state) => state.amounts },
});
const INCOMPATIBLE = { code: 'IncompatibleVersion', outcome: 'definite' };

test('a restart with other code runs no command, so acknowledged state stays and a rejected call has no effect', () => {
  const before = defineMachine({
    initial: () => ({ balance: 100, id: 0 }),
    commands: {
      take(state, amount: number) {
        if ((state.balance -= amount) < 0) throw new Error('not enough');
        return (state.id = Math.random() + Date.now());
      },
    },
  });
  const after = defineMachine({ initial: () => ({ balance: 200, id: 0 }), commands: { renamed: (state) => state } });
  return withCluster(before, async ({ cluster, stopped }) => {
    const id = await cluster.of().take(30);
    await expect(cluster.of().take(150)).rejects.toThrow('not enough');
    for (const name of cluster.names) await cluster.crash(name);
    const [edited] = await Promise.all(cluster.names.map((name) => cluster.restart(name, { machine: after })));
    expect([await edited!.of().renamed(), stopped.size]).toEqual([{ balance: 70, id }, 0]);
  });
});

test.each(['n1', 'n2'])(
  'during an upgrade led by %s, commands run in the version that all members have, and queries get a migrated copy',
  (leader) =>
    withCluster(v1, async ({ cluster, lead }) => {
      const upgraded = await cluster.restart('n1', { machine: v2 });
      await lead(leader);
      expect(await cluster.of().add(1)).toBe(1);
      expect(await Promise.all([1, 2, 3].map((amount) => upgraded.of().add(amount)))).toEqual([2, 4, 7]);
      expect(await upgraded.of('other').report()).toBe(100);
      expect([
        await cluster.of().sum(),
        await upgraded.of().sum(),
        await upgraded.of(NO_KEY, { consistency: 'local' }).sum(),
      ]).toEqual([7, [7], [7]]);
      expect(await firstOf(upgraded.follow())).toEqual({ amounts: [7] });

      for (const name of ['n2', 'n3']) await cluster.restart(name, { machine: v2 });
      expect(await upgraded.of().report()).toEqual({ count: 2 });
      expect(await cluster.of().add(1)).toBe(108);
      expect([await cluster.of('other').report(), await cluster.of().sum()]).toEqual([{ count: 2 }, [7, 100, 1]]);
      await expect(firstOf(cluster.follow())).rejects.toMatchObject(INCOMPATIBLE);
      expect(await upgraded.of().sum()).toEqual([7, 100, 1]);
    }),
);

test('a member with the old version harms nobody, even as the leader after all have started from snapshots', () =>
  withCluster(v2, async ({ cluster, stopped, lead, wait }) => {
    await cluster.of('used').add(1);
    await wait(500);
    for (const name of cluster.names) await cluster.node(name).snapshotNow(1);
    for (const name of cluster.names) await cluster.crash(name);
    await Promise.all([cluster.restart('n1'), cluster.restart('n2'), cluster.restart('n3', { machine: v1 })]);
    await lead('n3');
    expect(await cluster.of('used').sum()).toEqual([1]);
    expect([await cluster.of('new').report(), stopped.size]).toEqual([{ count: 1 }, 0]);
  }));

test('a member with another machine runs no command of the others, and they run none of its own', () =>
  withCluster(v1, async ({ cluster, lead }) => {
    const machine = defineMachine({
      initial,
      commands: { clear: (state) => (state.sum = 0) },
      queries: { sum: () => 'wrong' },
    });
    const stranger = await cluster.restart('n3', { machine });
    await lead('n3');
    await expect(stranger.of().clear()).rejects.toMatchObject({ code: 'InvalidArgument' });
    await lead('n3');
    expect([await cluster.of().sum(), await cluster.of().add(1)]).toEqual([0, 1]);
  }));

test('a new command can be called once a replica has it, and a removed one while a replica has it', () =>
  withCluster(v1, async ({ cluster, lead }) => {
    const machine = defineMachine({
      initial,
      commands: { add, clear: (state) => (state.sum = 0) },
      queries: {},
    });
    const upgraded = await cluster.restart('n1', { machine });
    await lead('n3');
    expect(await upgraded.of().clear()).toBe(0);
    const page = cluster.client.machine<typeof v1>().of();
    expect([await page.report(), await page.add(1), await page.sum()]).toEqual([100, 101, 101]);
  }));

test('after all members went back, a migrated instance is refused at once and kept, and the others work', () =>
  withCluster(
    v2,
    async ({ cluster }) => {
      await cluster.of('migrated').add(1);
      const old = await cluster.restart('n1', { machine: v1 });
      await expect(old.of('migrated').add(1)).rejects.toMatchObject(INCOMPATIBLE);
      await expect(old.of('migrated').sum()).rejects.toMatchObject(INCOMPATIBLE);
      expect(await old.of('other').report()).toBe(100);
      await cluster.restart('n1', { machine: v2 });
      expect([await cluster.of('migrated').sum(), await cluster.of('other').sum()]).toEqual([[1], [100]]);
    },
    { nodes: 1 },
  ));
