import { ClientCapability, decodeHello, encodeHello } from '@flotilla/wire/internal';
import type { ClusterNodeConfig } from '@flotilla/cluster';
import { delay } from '@flotilla/runtime';
import type { Transport } from '@flotilla/transport';
import { expect, test } from 'vitest';
import type { FlotillaClient } from '../src/index.js';
import { RealCluster } from './real-cluster.js';

const ALL = { prefix: '' };
const TENANTS = Array.from({ length: 8 }, (_, at) => `tenant-${at}`);

async function start(config: Partial<ClusterNodeConfig> = {}) {
  const cluster = await RealCluster.start({ seed: 1, config: { numGroups: 2, ...config } });
  const runtime = cluster.virtual.createRuntime();
  return { cluster, runtime, db: await cluster.connect(), pass: (ms: number) => delay(runtime, ms) };
}

/** A client whose hello is that of release 0.8. */
function connectOlder(cluster: RealCluster): Promise<FlotillaClient> {
  const inner = cluster.network.transport('older', { runtime: cluster.virtual.createRuntime() });
  const dial: Transport['dial'] = (address, { handshake, ...how }) => {
    const hello = () => {
      const own = decodeHello(handshake.hello());
      return encodeHello({
        ...own,
        capabilities: own.capabilities.with(1, own.capabilities[1]! & ~ClientCapability.backsUpDatabases),
      });
    };
    return inner.dial(address, { ...how, handshake: { ...handshake, hello } });
  };
  return cluster.connect({ transports: [{ schemes: inner.schemes, dial } as Transport] });
}

const groupsOf = async (db: FlotillaClient) => (await db.keyspaces.list()).map(({ group }) => group);

test('a keyspace that gets its own group keeps its revisions, history, cursors, expiry, locks and watches', async () => {
  const { cluster, db, pass } = await start();
  const other = await cluster.connect();
  await cluster.settle(
    (async () => {
      for (const name of TENANTS) await db.keyspace(name).put('a', name);
      await db.put('plain', '');
      const tenant = db.keyspace('tenant-3');
      const first = await tenant.put('b', '1');
      await tenant.put('brief', '', { ttlMs: 5_000 });
      const page = await tenant.range({ key: 'a', end: 'br' }, { limit: 1 });
      const lock = await tenant.lock('job', { ttlMs: 2_000 });
      const waiter = other.keyspace('tenant-3').lock('job');
      const watch = other.keyspace('tenant-3').watch('b');
      await watch.started;

      const additions = Array.from({ length: 100 }, (_, at) => pass(at).then(() => tenant.add('counter', 1)));
      expect([await db.keyspaces.isolate('tenant-3'), await other.keyspaces.isolate('tenant-3')]).toEqual([3, 3]);
      expect(Math.max(...(await Promise.all(additions)))).toBe(100);
      await pass(6_000);
      const second = await tenant.put('b', '2', { lock });
      expect([second.group, second.revision > first.revision]).toEqual([3, true]);
      expect((await tenant.get('b', { revision: first.revision }))?.text()).toBe('1');
      expect(
        (await tenant.range({ key: 'a', end: 'br' }, { cursor: page.cursor! })).kvs.map((kv) => kv.text()),
      ).toEqual(['1']);
      expect(await tenant.get('brief')).toBeUndefined();
      expect((await watch.events()[Symbol.asyncIterator]().next()).value.kv.text()).toBe('2');
      await lock.release();
      expect((await waiter).token).toBeGreaterThan(lock.token);

      expect((await groupsOf(db)).filter((group) => group === 3)).toHaveLength(1);
      expect((await db.range(ALL)).count).toBe(1);
      expect(await db.keyspaces.drop('tenant-3')).toBe(true);
      await expect(db.keyspaces.isolate('tenant-3')).rejects.toMatchObject({ code: 'InvalidArgument' });
    })(),
  );
});

test('groups are split between keyspaces by size', async () => {
  const { cluster, db, pass } = await start({ splitBytes: 100_000, rebalanceIntervalMs: 5_000 });
  await cluster.settle(Promise.all(TENANTS.map((name) => db.keyspace(name).put('key', new Uint8Array(40_000)))));
  await cluster.until(() => cluster.dataGroups().length >= 4, 400_000);
  await cluster.settle(pass(60_000));
  const counts = Map.groupBy(await cluster.settle(groupsOf(db)), (group) => group);
  expect(Math.max(...[...counts.values()].map(({ length }) => length))).toBe(2);
});

test('a client that is too old is refused at once', async () => {
  const { cluster } = await start();
  await expect(connectOlder(cluster)).rejects.toMatchObject({ code: 'IncompatibleVersion' });
});

test('a group whose tenants are too busy for one leader is split between them', async () => {
  const { cluster, db, pass } = await start({ splitRequestsPerSecond: 10, rebalanceIntervalMs: 5_000 });
  await cluster.settle(Promise.all(TENANTS.map((name) => db.keyspace(name).put('key', ''))));
  const busy = (await cluster.settle(db.keyspaces.list())).filter(({ group }) => group === 2).slice(0, 2);
  while (cluster.dataGroups().length === 2) {
    await cluster.settle(Promise.all([pass(100), ...busy.map(({ name }) => db.keyspace(name).put('key', ''))]));
    expect(cluster.virtual.now()).toBeLessThan(90_000);
  }
  await cluster.settle(pass(1_000));
  const writes = await cluster.settle(Promise.all(busy.map(({ name }) => db.keyspace(name).put('key', ''))));
  expect(writes.map(({ group }) => group).sort()).toEqual([2, 3]);
});

test.each(['after', 'during'])('a recovery %s the split finds every keyspace', async (when) => {
  const { cluster, db } = await start();
  await cluster.settle(Promise.all(TENANTS.map((name) => db.keyspace(name).put('key', name))));
  const survivor = cluster.all[0]!;
  const move = db.keyspaces.isolate('tenant-3');
  move.catch(() => undefined);
  if (when === 'after') await cluster.settle(move);
  else await cluster.until(() => survivor.node.pendingSplits().length > 0);
  for (const node of cluster.all) node.crash();
  await cluster.settle(cluster.recover(survivor, 0));
  const again = await cluster.connect();
  const values = await cluster.settle(Promise.all(TENANTS.map((name) => again.keyspace(name).get('key'))));
  expect(values.map((pair) => pair?.text())).toEqual(TENANTS);
  expect((await cluster.settle(groupsOf(again)))[3]).toBe(3);
});
