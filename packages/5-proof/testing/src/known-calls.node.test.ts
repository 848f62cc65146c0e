import { VirtualWorld } from '@flotilla/runtime/virtual';
import type { Database } from '@flotilla/sqlite-engine/internal/temporary';
import { expect, test } from 'vitest';
import { LocalCluster } from './index.js';

const KEYS = Array.from({ length: 8 }, (_, at) => `team${at}`);

/** The name of its query makes it a release of its own. */
const release = (name: string) => ({
  migrations: ['CREATE TABLE payments (amount)'],
  commands: {
    pay: (db: Database, _payment: object) => db.exec('INSERT INTO payments VALUES (1)'),
    order: (db: Database) => db.schedule(db.now + 60_000, 'pay', { due: true }),
  },
  queries: { [name]: () => 0, count: (db: Database) => db.prepare('SELECT * FROM payments').all().length },
});

/** Each of two members has one group. */
async function withOneReplica(world: VirtualWorld) {
  const config = { numGroups: 2, replicationFactor: 1 };
  const cluster = await LocalCluster.start({
    machine: release('first'),
    runtime: world.createRuntime(),
    nodes: 2,
    config,
  });
  const holders = () =>
    [...cluster.node('n1').routing().groups].flatMap(([id, { voters }]) => (id === 0 ? [] : voters));
  await cluster.until('each member has a group', () => new Set(holders()).size === 2, 600_000);
  return cluster;
}

test.for<[string, string[], string[], boolean]>([
  ['an earlier release', ['second', 'third'], ['second'], true],
  ['a release that was taken back', ['second', 'first', 'third'], ['second'], false],
  ['a page that outlasts such a release', ['second', 'first'], ['second', 'first'], false],
  ['only the release that came back', ['second', 'first'], ['first'], true],
])(
  'a property that %s has passed (deploys %j, calls under %j) is known: %s',
  async ([, deploys, calledUnder, isKnown]) => {
    const world = new VirtualWorld({ seed: 1 });
    const play = async (): Promise<void> => {
      await using cluster = await withOneReplica(world);
      await cluster.of('a').pay({ amount: 1 });
      for (const name of deploys) {
        await cluster.advance(1_000);
        for (const member of cluster.names) await cluster.restart(member, { machine: release(name) });
        if (calledUnder.includes(name)) await cluster.of('a').pay({ currency: 'JPY' });
      }
      await cluster.advance(1_000);
      await cluster.restart('n2', { machine: release('next') });
      await Promise.all(KEYS.map((key) => cluster.of(key).pay({ amount: 1 })));
      const ends = await Promise.all(
        KEYS.map((key) =>
          cluster
            .of(key)
            .pay({ currency: 'JPY' })
            .catch((error) => error.code),
        ),
      );
      expect(new Set(ends)).toEqual(new Set(isKnown ? [undefined] : [undefined, 'InvalidArgument']));
    };
    await world.settle(play());
  },
);

test('a timer that the older release has set runs during a deploy, also if none like it has run before', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const play = async (): Promise<void> => {
    await using cluster = await withOneReplica(world);
    await Promise.all(KEYS.map((key) => cluster.of(key).order()));
    await cluster.advance(1_000);
    await cluster.restart('n2', { machine: release('next') });
    await cluster.advance(60_000);
    expect(await Promise.all(KEYS.map((key) => cluster.of(key).count()))).toEqual(KEYS.map(() => 1));
  };
  await world.settle(play());
});

test('the other members know a new release as soon as its member is ready', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const play = async (): Promise<void> => {
    await using cluster = await LocalCluster.start({ machine: release('first'), runtime: world.createRuntime() });
    await cluster.of('a').pay({ amount: 1 });
    const follower = cluster.names.find(
      (name) => name !== 'n1' && cluster.node(name).groupStatus(1).role !== 'leader',
    )!;
    const far = cluster.names.find((name) => name !== follower && cluster.node(name).groupStatus(1).role !== 'leader')!;
    cluster.network.setLatency(150, follower, far);
    await cluster.restart(follower, { machine: release('next') });
    const [report] = (await cluster.client.admin.statuses()).flatMap((each) =>
      each.reachable && each.report.id === cluster.node(far).nodeId ? [each.report] : [],
    );
    expect(report!['machines']).toMatchObject({ tenants: { release: { mixed: { isOneBuild: false } } } });
  };
  await world.settle(play());
});
