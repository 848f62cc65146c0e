import { expect, test } from 'vitest';
import { KvWorld } from '../../kv/test/kv-world.js';
import { compare, FlotillaClient, op } from '../src/index.js';

const HOUR = 3_600_000;

async function start(names: string): Promise<{ world: KvWorld; db: FlotillaClient }> {
  const world = new KvWorld({ config: { numGroups: 1 } });
  const endpoints = (await world.startCluster(...names.split(' '))).map(({ address }) => address);
  const runtime = world.virtual.createRuntime();
  const transports = [world.network.transport('client', { runtime })];
  return { world, db: await world.settle(FlotillaClient.connect({ endpoints, runtime, transports })) };
}

/** @param wrongMs - How far the wall clock of the first node is wrong afterwards */
async function restartAll(world: KvWorld, downMs: number, wrongMs: number = 0): Promise<void> {
  for (const node of world.all) node.crash('none');
  await world.virtual.advance(downMs);
  for (const node of world.all) await node.start();
  world.node('a').runtime.stepWallClock(wrongMs);
}

test('from the moment at which a key is due, every command treats it as missing', async () => {
  const { world, db } = await start('a b c');
  const sees: Record<string, (key: string) => Promise<unknown>> = {
    get: (key) => db.get(key),
    follower: (key) => db.get(key, { consistency: 'follower' }),
    stale: (key) => db.get(key, { consistency: 'stale' }),
    count: async (prefix) => (await db.range({ prefix }, { countOnly: true })).count,
    atomic: async (prefix) => (await db.range({ prefix }, { atomic: true })).count,
    expire: (key) => db.expire(key, HOUR),
    add: async (key) => (await db.add(key, 1)) !== 1,
    put: async (key) => (await db.put(key, '', { prevKv: true })).prevKv,
    ifMissing: async (key) => (await db.put(key, '', { ifMissing: true })).succeeded === false,
    ifExists: async (key) => (await db.put(key, '', { keepTtl: true, ifExists: true })).succeeded,
    compare: async (key) => (await db.txn({ compares: [compare(key, 'value', '=', '7')] })).succeeded,
    delete: async (prefix) => (await db.delete({ prefix })).deleted,
  };
  for (const [name, see] of Object.entries(sees)) {
    for (const ttlMs of [5, HOUR]) {
      await world.settle(db.put(name, '7', { ttlMs }));
      await world.virtual.advance(7);
      expect(Boolean(await world.settle(see(name))), `${name} of a key of ${ttlMs} ms`).toBe(ttlMs === HOUR);
    }
  }
});

test.each([
  ['a', 0],
  ['a b c', HOUR],
  ['a b c', -HOUR],
])(
  'downtime of %s counts for keys but not for leases, with a wall clock that is wrong by %d ms',
  async (names, wrongMs) => {
    const { world, db } = await start(names);
    await world.settle(db.lock('lock', { ttlMs: 10_000 }));
    await world.settle(Promise.all([db.put('short', '', { ttlMs: 4_000 }), db.put('long', '', { ttlMs: 60_000 })]));
    const endsAt = world.virtual.now() + 60_000;
    await restartAll(world, 12_000, wrongMs);
    await world.awaitLeader(1);
    expect(await world.settle(db.expire('short', HOUR))).toBe(false);
    const leftMs = (await world.settle(db.get('long', { withTtl: true })))?.ttlMs ?? 0;
    expect(Math.abs(world.virtual.now() + leftMs - endsAt)).toBeLessThan(100);
    expect(world.leader(1)?.groups.machine(1)?.store.leases.time.loggedMs).toBeLessThan(10_000);
  },
);

test.each([
  [100, 'goes-on'],
  [300, 'goes-on'],
  [2_500, 'goes-on'],
  [2_500, 'stands-still'],
] as const)('pauses of %d ms count, while the monotonic clock %s', async (stepMs, clock) => {
  const { world, db } = await start('a');
  const { runtime } = world.node('a');
  await world.settle(db.put('key', '', { ttlMs: 4_000 }));
  const since = world.virtual.now();
  while ((await world.settle(db.get('key'))) !== undefined) {
    expect(world.virtual.now() - since).toBeLessThan(4_010);
    runtime.pause({ clock });
    await world.virtual.advance(stepMs);
    runtime.resume();
  }
  expect(world.virtual.now() - since).toBeGreaterThan(4_000);
});

test('a leader whose clocks both jump ends nothing early', async () => {
  const { world, db } = await start('a b c');
  await world.settle(db.put('key', '', { ttlMs: 20_000 }));
  const { runtime } = await world.awaitLeader(1);
  runtime.jumpClock(30_000);
  runtime.stepWallClock(30_000);
  await world.virtual.advance(1_000);
  expect((await world.settle(db.get('key', { withTtl: true })))?.ttlMs).toBeGreaterThan(15_000);
});

test('more due keys than one round deletes are missing at once, and writes that wait keep their order', async () => {
  const { world, db } = await start('a');
  for (let batch = 0; batch < 42; batch++) {
    const success = Array.from({ length: 100 }, (_, at) => op.put(`{a}${batch}/${at}`, '', { ttlMs: 5_000 }));
    await world.settle(db.txn({ success }));
  }
  const { runtime } = world.node('a');
  runtime.pause();
  await world.virtual.advance(6_000);
  const all = Promise.all([
    db.get('{a}41/99'),
    db.txn({ success: [op.delete({ prefix: '{a}' })] }),
    db.put('{a}new', ''),
    db.range({ prefix: '{a}4' }, { countOnly: true }),
  ]);
  await world.virtual.advance(5);
  runtime.resume();
  expect(await world.settle(all)).toMatchObject([undefined, { results: [{ deleted: 0 }] }, {}, { count: 0 }]);
  expect(await world.settle(db.get('{a}new'))).toBeDefined();
});

test('keys keep their time through a split, and count downtime', async () => {
  const { world, db } = await start('a');
  const keys = Array.from({ length: 20 }, (_, at) => `key ${at}`);
  await world.settle(Promise.all(keys.map((key) => db.put(key, '', { ttlMs: 100_000 }))));
  const endsAt = world.virtual.now() + 100_000;
  await world.settle(world.node('a').node.split(1));
  const count = async (): Promise<number> => (await world.settle(db.range({ prefix: 'key' }))).count;
  await restartAll(world, endsAt - world.virtual.now() - 5_000);
  expect(await count()).toBe(20);
  await restartAll(world, 8_000);
  expect(await count()).toBe(0);
});
