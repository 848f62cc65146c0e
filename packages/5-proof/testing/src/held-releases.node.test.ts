import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import { databaseMachine, defineMachine } from '@flotilla/machine/internal';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import type { Database } from '@flotilla/sqlite-engine/internal/temporary';
import { expect, test } from 'vitest';
import { LocalCluster } from './index.js';

const KEYS = Array.from({ length: 12 }, (_, at) => `team${at}`);
const TABLE = 'CREATE TABLE notes (text)';

/** Members tell these apart by their migrations. Each command, timer and effect notes the release that has run it. */
function releases() {
  const effects: string[] = [];
  const codeOf = (name: string, migrations: string[]) => ({
    migrations,
    commands: {
      add: (db: Database, _note?: object) => void db.prepare('INSERT INTO notes VALUES (?)').run(name),
      later(db: Database) {
        db.schedule(db.now + 5_000, 'add');
        db.schedule(db.now + 5_000, 'mail');
      },
      tell: (db: Database, key: string, note: object) => void db.send('default', key, 'add', note),
      mail: (db: Database) => void db.effect('mail', [db.key]),
    },
    queries: {
      texts: (db: Database) =>
        db
          .prepare<{ text: string }>('SELECT * FROM notes')
          .all()
          .map(({ text }) => text),
    },
    effects: { mail: async (key: string) => void effects.push(`${name} ${key}`) },
  });
  return {
    effects,
    good: codeOf('good', [TABLE]),
    bad: codeOf('bad', [TABLE, "INSERT INTO notes VALUES ('bad migration')"]),
  };
}

type Cluster = Awaited<ReturnType<typeof start>>;

async function start(world: VirtualWorld, machine: ReturnType<typeof releases>['good'], numGroups = 4) {
  const cluster = await LocalCluster.start({ machine, runtime: world.createRuntime(), config: { numGroups } });
  await cluster.settled();
  await Promise.all(KEYS.map((key) => cluster.of(key).add({ known: true })));
  return cluster;
}

async function releaseOf(cluster: Cluster, name: string) {
  const answers = await cluster.client.admin.statuses();
  const [report] = answers.flatMap((each) =>
    each.reachable && each.report.id === cluster.node(name).nodeId ? [each.report] : [],
  );
  return (report!['machines'] as MachinesReport).tenants!.release!;
}

/** Calls each tenant in every way, and resolves to those that the bad release has met meanwhile. */
async function metByBad(cluster: Cluster, effects: string[]): Promise<string[]> {
  const before = await Promise.all(KEYS.map((key) => cluster.of(key).texts()));
  effects.length = 0;
  await Promise.all(KEYS.flatMap((key) => [cluster.of(key).add(), cluster.of(key).later()]));
  await cluster.advance(6_000);
  const after = await Promise.all(KEYS.map((key) => cluster.of(key).texts()));
  expect([effects.length, after.map((texts, at) => texts.length - before[at]!.length)]).toEqual([
    KEYS.length,
    KEYS.map(() => 2),
  ]);
  return KEYS.filter(
    (key, at) => after[at]!.slice(before[at]!.length).includes('bad') || effects.includes(`bad ${key}`),
  );
}

test('a held release meets only the tenants of its groups, until it is promoted', async () => {
  const [world, { good, bad, effects }] = [new VirtualWorld({ seed: 1 }), releases()];
  const play = async (): Promise<void> => {
    await using cluster = await start(world, good);
    expect(await cluster.client.releases.hold({ groups: 1 })).toEqual({
      groups: [4],
      withdrawn: [],
    });
    await cluster.restart('n1', { machine: bad });
    const canary = await metByBad(cluster, effects);
    expect(canary.length).toBeGreaterThan(0);
    expect(canary.length).toBeLessThan(KEYS.length / 2);
    const [other] = KEYS.filter((key) => !canary.includes(key));
    await cluster.of(other).add({ firstUsedNow: true });
    // The held member gets every group, as an election may decide.
    for (const group of [1, 2, 3])
      await cluster.client.admin.transfer(group, cluster.node('n1').nodeId).catch(() => undefined);
    expect(await metByBad(cluster, effects)).toEqual(canary);
    expect(await cluster.machine().migrateAll()).toMatchObject({ migrated: 0 });
    expect(await cluster.of(other).texts()).not.toContain('bad migration');
    expect((await releaseOf(cluster, 'n2')).mixed).toBeUndefined();
    const count = async (): Promise<number> => (await cluster.of(other).texts()).length;
    const before = await count();
    for (const note of [{ known: true }, { unknown: true }]) await cluster.of(canary[0]).tell(other!, note);
    await delay(world.createRuntime(), 10_000);
    expect(await count()).toBe(before + 1);
    await cluster.client.releases.promote();
    expect((await releaseOf(cluster, 'n2')).mixed?.forMs).toBeLessThan(2_000);
    await delay(world.createRuntime(), 10_000);
    expect((await cluster.of(other).texts()).slice(before)).toEqual(['good', 'bad migration', 'bad']);
    expect(await metByBad(cluster, effects)).toEqual(KEYS);
  };
  await world.settle(play());
});

test('one member serves all tenants after the release of the others is withdrawn, until that is undone', async () => {
  const [world, { good, bad, effects }] = [new VirtualWorld({ seed: 1 }), releases()];
  const play = async (): Promise<void> => {
    await using cluster = await start(world, good);
    for (const name of ['n1', 'n2']) await cluster.restart(name, { machine: bad });
    await cluster.of(KEYS[0]).add();
    const id = (await releaseOf(cluster, 'n1')).id!;
    await cluster.client.releases.withdraw(id);
    expect(await metByBad(cluster, effects)).toEqual([]);
    for (const name of cluster.names) await cluster.crash(name);
    await Promise.all(cluster.names.map((name) => cluster.restart(name)));
    expect(await metByBad(cluster, effects)).toEqual([]);
    const migrated = await Promise.all(
      KEYS.map(async (key) => (await cluster.of(key).texts()).includes('bad migration')),
    );
    expect(migrated).toEqual(KEYS.map((_, at) => at === 0));
    await cluster.client.releases.reinstate(id);
    expect(await metByBad(cluster, effects)).toEqual(KEYS);
  };
  await world.settle(play());
});

test('no release is held in a cluster without a database', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const play = async (): Promise<void> => {
    const options = { runtime: world.createRuntime(), nodes: 1 };
    await using keys = await LocalCluster.start(options);
    await expect(keys.client.releases.promote()).rejects.toMatchObject({ code: 'InvalidArgument' });
  };
  await world.settle(play());
});

test('a withdrawal ends a migration of all tenants that is under way', async () => {
  const [world, { good, bad }] = [new VirtualWorld({ seed: 1 }), releases()];
  const keys = Array.from({ length: 80 }, (_, at) => `idle${at}`);
  const play = async (): Promise<void> => {
    await using cluster = await start(world, good, 1);
    await Promise.all(keys.map((key) => cluster.of(key).add()));
    const other = cluster.names.find((name) => cluster.node(name).groupStatus(1).role !== 'leader')!;
    await cluster.restart(other, { machine: bad });
    const id = (await releaseOf(cluster, other)).id!;
    cluster.network.setLatency(40);
    await Promise.all([cluster.machine().migrateAll(), cluster.client.releases.withdraw(id)]);
    const texts = await Promise.all(keys.map((key) => cluster.of(key).texts()));
    expect(new Set(texts.map((each) => each.includes('bad migration')))).toEqual(new Set([true, false]));
  };
  await world.settle(play());
});

test('a typed machine does not take its groups back to a withdrawn majority', async () => {
  const [world, { good, bad }] = [new VirtualWorld({ seed: 1 }), releases()];
  const add = (state: { count: number }) => ++state.count;
  const counterWith = (more: object) => defineMachine({ initial: () => ({ count: 0 }), commands: { add, ...more } });
  const machinesOf = (code: typeof good, more = {}) => ({
    team: databaseMachine(code, {}),
    counter: counterWith(more),
  });
  const play = async (): Promise<void> => {
    const [runtime, config] = [world.createRuntime(), { numGroups: 1 }];
    await using cluster = await LocalCluster.start({ machines: machinesOf(good), runtime, config });
    for (const name of ['n1', 'n2']) await cluster.restart(name, { machines: machinesOf(bad, { again: add }) });
    await cluster.client.releases.withdraw((await releaseOf(cluster as never, 'n1')).id!);
    await delay(runtime, 3_000);
    const { term } = cluster.node('n3').groupStatus(1);
    expect(await cluster.machine('counter').of('a').add()).toBe(1);
    expect(cluster.node('n3').groupStatus(1)).toMatchObject({ role: 'leader', term });
  };
  await world.settle(play());
});
