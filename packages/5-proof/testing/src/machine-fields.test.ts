import { type CommandContext, defineMachine } from '@flotilla/machine';
import { expect, test } from 'vitest';
import { allOf, firstOf, withCluster } from '../test/machine-scene.js';

type State = Record<string, unknown>;

function machineWith(initial: State) {
  return defineMachine({
    initial: (): State => structuredClone(initial),
    commands: {
      set: (state, fields: State) => void Object.assign(state, fields),
      drop: (state, name: string) => {
        delete state[name];
      },
    },
    queries: { all: (state) => state },
  });
}

test.for([10, 10_000])(
  'old instances get the fields that were added, and none that a command has deleted (%i bytes)',
  (size) => {
    const text = 'x'.repeat(size);
    return withCluster(
      machineWith({ text, coupon: 'new', address: { city: '', zip: '' } }),
      async ({ cluster }) => {
        await cluster.of('a').set({ address: { city: 'Bonn' } });
        await cluster.of('a').drop('coupon');
        const machine = machineWith({ text, coupon: 'new', points: 0, address: { city: '', zip: '', country: 'de' } });
        const members = await cluster.restart('n1', { machine });
        const clients = cluster.client.machine<typeof machine>();
        const filled = { text, points: 0, address: { city: 'Bonn', country: 'de' } };
        for (const instances of [members, clients]) {
          expect(await instances.of('a').all()).toStrictEqual(filled);
          expect(await firstOf(instances.follow('a'))).toStrictEqual(filled);
          expect(await allOf(instances.list({ state: true }))).toStrictEqual([{ key: 'a', state: filled }]);
        }
        await members.of('a').drop('points');
        await cluster.restart('n1', { machine });
        expect((await clients.show('a'))?.state).toStrictEqual({ text, address: filled.address });
      },
      { nodes: 1 },
    );
  },
);

test('an added field with a generated value has one value, whoever reads it first', () =>
  withCluster(machineWith({}), async ({ cluster, lead }) => {
    const keys = ['query', 'follow', 'client', 'list'];
    for (const key of keys) await cluster.of(key).set({ a: 1 });
    const { commands, queries } = machineWith({});
    const machine = defineMachine({ initial: (): State => ({ id: crypto.randomUUID(), b: 2 }), commands, queries });
    const members = await cluster.restart('n1', { machine });
    await lead('n2');
    // A leader with the old code cannot store it.
    expect(await firstOf(members.follow('follow'))).not.toHaveProperty('id');
    for (const name of ['n2', 'n3']) await cluster.restart(name, { machine });
    const first = [
      await members.of('query').all(),
      await firstOf(members.follow('follow')),
      await firstOf(cluster.client.machine().follow('client')),
      (await firstOf(members.list({ prefix: 'list', state: true }))).state,
    ];
    expect(new Set(first.map((state) => (state as State)['id'])).size).toBe(4);
    await cluster.crash(await cluster.leader('query'));
    for (const key of keys) await members.of(key).set({ a: 1 });
    expect(await Promise.all(keys.map((key) => members.of(key).all()))).toStrictEqual(first);
  }));

const v1 = defineMachine({
  initial: () => ({ euros: 0 }),
  commands: { pay: (state, euros: number) => (state.euros += euros) },
});
const second = {
  initial: () => ({ cents: 0 }),
  commands: { pay: (state: { cents: number }, euros: number) => (state.cents += 100 * euros) },
};
const v2 = defineMachine({ ...second, previous: v1, migrate: ({ euros }) => ({ cents: 100 * euros }) });
const v2Alone = defineMachine({ ...second, version: 2 });

test('migrateAll stores every instance in the newest version, after which the earlier one can leave the code', () =>
  withCluster(
    v1,
    async ({ cluster }) => {
      const accounts = cluster.client.machine();
      await Promise.all(Array.from({ length: 300 }, (_, at) => cluster.of(`${at}`).pay(at)));
      await cluster.restart('n1', { machine: v2 });
      await expect(accounts.migrateAll()).rejects.toMatchObject({ code: 'IncompatibleVersion' });
      for (const name of ['n2', 'n3']) await cluster.restart(name, { machine: v2 });
      const reports: unknown[] = [];
      const result = await accounts.migrateAll({ onProgress: (progress) => reports.push(progress) });
      expect(result).toEqual({ checked: 300, migrated: 300, done: 1 });
      expect(reports.at(-1)).toEqual(result);
      expect(await accounts.migrateAll()).toMatchObject({ migrated: 0 });
      for (const name of cluster.names) {
        const alone = await cluster.restart(name, { machine: v2Alone });
        expect(await alone.of(name[1]).pay(1)).toBe(100 + 100 * Number(name[1]));
      }
    },
    { config: { numGroups: 2 } },
  ));

test('a member fails, with the reason, on data that needs a version which has left its code', () =>
  withCluster(
    v1,
    async ({ cluster }) => {
      await cluster.of('a').pay(1);
      await cluster.restart('n1', { machine: v2Alone });
      await cluster.until('the failure', () => cluster.node('n1').lifecycle.phase === 'failed');
      await expect(cluster.node('n1').whenReady()).rejects.toMatchObject({ code: 'IncompatibleVersion' });
      expect(await (await cluster.restart('n1', { machine: v2 })).of('a').pay(1)).toBe(200);
    },
    { nodes: 1 },
  ));

test('migrateAll fails while an effect waits for the code of an earlier version', () => {
  const definition = {
    initial: () => ({}),
    commands: {
      pay(this: CommandContext) {
        return this.effect('charge');
      },
    },
  };
  const old = defineMachine({ ...definition, effects: { charge: () => new Promise(() => undefined) } });
  return withCluster(
    old,
    async ({ cluster }) => {
      const id = await cluster.of('a').pay();
      const accounts = await cluster.restart('n1', {
        machine: defineMachine({ ...definition, previous: old, effects: { charge() {} } }),
      });
      await expect(accounts.migrateAll()).rejects.toMatchObject({ code: 'IncompatibleVersion' });
      await accounts.dropWork('a', id);
      expect(await accounts.migrateAll()).toMatchObject({ done: 1 });
    },
    { nodes: 1 },
  );
});
