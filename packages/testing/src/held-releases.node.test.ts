import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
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

async function start(world: VirtualWorld, machine: ReturnType<typeof releases>['good']) {
  const cluster = await LocalCluster.start({ machine, runtime: world.createRuntime(), config: { numGroups: 4 } });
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
      typedMachines: [],
    });
    await cluster.restart('n1', { machine: bad });
    const canary = await metByBad(cluster, effects);
    expect(canary.length).toBeGreaterThan(0);
    expect(canary.length).toBeLessThan(KEYS.length / 2);
    const [other] = KEYS.filter((key) => !canary.includes(key));
    await expect(cluster.of(other).add({ unknown: true })).rejects.toMatchObject({ code: 'InvalidArgument' });
    await cluster.of(other).add({ known: true });
    // The held member gets every group, as an election may decide.
    for (const group of [1, 2, 3])
      await cluster.client.admin.transfer(group, cluster.node('n1').nodeId).catch(() => undefined);
    expect(await metByBad(cluster, effects)).toEqual(canary);
    expect(await cluster.machine().migrateAll()).toMatchObject({ migrated: 0 });
    expect(await cluster.of(other).texts()).not.toContain('bad migration');
    expect((await releaseOf(cluster, 'n2')).mixed).toBeUndefined();
    await cluster.client.releases.promote();
    expect((await releaseOf(cluster, 'n2')).mixed?.forMs).toBeLessThan(2_000);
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

test('no release is held in a cluster below level 11, or in one without a database', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const play = async (): Promise<void> => {
    const options = { runtime: world.createRuntime(), nodes: 1 };
    await using earlier = await LocalCluster.start({
      ...options,
      machine: releases().good,
      config: { maxClusterLevel: 10 },
    });
    await expect(earlier.client.releases.hold({ groups: 1 })).rejects.toMatchObject({ code: 'IncompatibleVersion' });
    await using keys = await LocalCluster.start(options);
    await expect(keys.client.releases.promote()).rejects.toMatchObject({ code: 'InvalidArgument' });
  };
  await world.settle(play());
});
