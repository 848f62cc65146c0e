import { DIRECTORY_KEYSPACE } from '@flotilla/protocol/internal';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { BasicClient } from '../src/core/basic-client.js';
import { ScopedClient } from '../src/core/scoped-client.js';
import { groupWide } from '../src/data/destination.js';
import { FlotillaClient, type Keyspace, type KeyValueClient, op } from '../src/index.js';
import { loopOver, outcomeOf, reasonOf } from './lock-cluster.js';
import { RealCluster } from './real-cluster.js';

const ALL = { prefix: '' };

/** Runs a test in virtual time, with two clients. */
async function withClients(
  run: (db: FlotillaClient, other: FlotillaClient, cluster: RealCluster) => Promise<void>,
): Promise<void> {
  const cluster = await RealCluster.start({ seed: 1 });
  await cluster.settle(run(await cluster.connect(), await cluster.connect(), cluster));
}

async function collected<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

const sleep = ({ virtual }: RealCluster, ms: number): Promise<void> =>
  new Promise((resolve) => virtual.createRuntime().setTimer(ms, resolve));

describe('a named keyspace', () => {
  test('has every member of the client that is not about the cluster, and keeps its keys to itself', () =>
    withClients(async (db) => {
      const orders = db.keyspace('orders');
      const ofCluster: Record<Exclude<keyof FlotillaClient, keyof Keyspace> | 'constructor', 0> = {
        core: 0,
        behind: 0,
        constructor: 0,
        clusterId: 0,
        pending: 0,
        waitingFor: 0,
        layout: 0,
        exportGroup: 0,
        findReplicas: 0,
        exportReplica: 0,
        keyspace: 0,
        keyspaces: 0,
        releases: 0,
        resumeEffects: 0,
        machine: 0,
        [Symbol.toStringTag]: 0,
      };
      const members = [FlotillaClient, ScopedClient, BasicClient]
        .flatMap(({ prototype }) => Reflect.ownKeys(prototype))
        .filter((name) => !Object.hasOwn(ofCluster, name));
      expect(new Set(Reflect.ownKeys(orders))).toEqual(new Set(members));
      expectTypeOf<FlotillaClient>().toExtend<Keyspace>();
      expectTypeOf<Keyspace>().toExtend<KeyValueClient>();

      const { lease: takenApart } = orders;
      const lease = await takenApart();
      await orders
        .txn()
        .do(op.put('a', '1'), op.put('b', '2', { lease: lease.id }))
        .commit();
      expect([await orders.add('a', 4), await orders.min('a', 3), await orders.max('a', 7n)]).toEqual([5, 3, 7n]);
      expect(await orders.json<number>().update('a', (value = 0) => value + 1)).toBe(8);
      expect(await orders.expire('a', 60_000)).toBe(true);
      await orders.importLines('{"key":"c","value":"3"}');
      await orders.lock('job', (lock) => orders.put('d', '4', { lock }));
      await using _leadership = await orders.elect('boss', { value: 'me' });
      for await (const leader of orders.observe('boss')) if (leader?.value === 'me') break;
      expect((await orders.leases.get(lease.id))?.keyCount).toBe(1);
      expect(await collected(orders.exportLines({ key: 'b', end: 'e' }))).toHaveLength(2);
      expect((await collected(db.exportLines('c', { allKeyspaces: true })))[0]).toContain('"keyspace":"orders"');
      await orders.close();
      expect([(await db.range(ALL)).count, (await db.keyspace('other').range(ALL)).count]).toEqual([0, 0]);
      expect(await db.keyspaces.list()).toMatchObject([{ name: 'orders', keyCount: 4 }]);
    }));

  test('is not created by a read, a delete or a bad call; a watch from such a read misses nothing', () =>
    withClients(async (db, other) => {
      const orders = db.keyspace('orders');
      const { cursor, ...page } = await orders.range(ALL);
      expect(page).toEqual({ kvs: [], count: 0, more: false, revisions: [] });
      expect(await orders.get('a')).toBeUndefined();
      expect([await collected(orders.scan(ALL)), await orders.contenders('job')]).toEqual([[], []]);
      expect(await orders.delete('a', { ifUnchanged: 3 })).toMatchObject({ deleted: 0, succeeded: false });
      expect(await orders.update('a', () => undefined)).toBeUndefined();
      await expect(orders.update('a', () => 7 as never)).rejects.toThrow('the result of change');
      await expect(orders.put('a', 7 as never)).rejects.toThrow('value must');
      await expect(orders.put('a', '', { lease: 5 })).rejects.toThrow('LeaseExpired');
      await expect(orders.get('a', { revison: 1 } as never)).rejects.toThrow('InvalidArgument');
      await expect(orders.put('a', '', { keyspace: 1 })).rejects.toThrow('keyspace must be left out');
      await expect(db.put('a', '', { keyspace: 'orders' as never })).rejects.toThrow('client.keyspace(name)');
      expect(() => orders.watch(ALL, { startRevision: -1 })).toThrow('startRevision');
      for (const name of ['', '42', '0x10', ' a', 'a\n', 'x'.repeat(129), 7 as never]) {
        expect(() => db.keyspace(name)).toThrow('keyspace must be a name');
      }
      expect(await db.keyspaces.list()).toEqual([]);

      await other.keyspace('orders').put('early', '');
      const { value } = await orders
        .watch(ALL, { cursor: cursor as string })
        [Symbol.asyncIterator]()
        .next();
      expect(value.events[0].kv.keyText()).toBe('early');
      await orders.compact({
        selector: ALL,
        cursor: (await orders.put('late', '').then(() => orders.range(ALL))).cursor as string,
      });
      await expect(orders.watch(ALL, { cursor: cursor as string }).started).rejects.toThrow('Compacted');
    }));

  test('a new keyspace is created once, in the emptiest group, and the calls that wait for it are sent unchanged and in order', () =>
    withClients(async (db, other, cluster) => {
      cluster.network.setLatency(1);
      const bytes = Uint8Array.of(0);
      const puts = [1, 2, 3].map((value) => db.keyspace('race').put('mine', bytes.fill(value), { prevKv: true }));
      const [results] = await Promise.all([Promise.all(puts), other.keyspace('race').put('theirs', '')]);
      expect(results.map(({ prevKv }) => prevKv?.value[0])).toEqual([undefined, 1, 2]);
      await Promise.all([...'abcde'].map((name) => db.keyspace(name).put('k', '')));
      const listed = await db.keyspaces.list();
      expect(listed.map(({ group }) => group).toSorted((a, b) => a - b)).toEqual([1, 1, 2, 2, 3, 3]);
      expect(listed.at(-1)).toMatchObject({ name: 'race', keyCount: 2 });

      await db.admin.split(1);
      expect(await db.keyspaces.list()).toEqual(listed);
      // A known keyspace needs no lookup: the request is sent at once.

      const before = db.pending;
      const reading = db.keyspace('a').get('k');
      expect(db.pending).toBe(before + 1);
      expect(await reading).toBeDefined();
    }));

  test('is created by updates that write, and loses none of them', () =>
    withClients(async (db) => {
      const count = () =>
        db
          .keyspace('new')
          .json<number>()
          .update('n', (n = 0) => n + 1);
      expect(await Promise.all([count(), count(), count()])).toEqual([1, 2, 3]);
    }));

  test('is not taken for dropped by a replica that is behind its creation', () =>
    withClients(async (db, _other, cluster) => {
      const behind = cluster.all.find((node) => node !== cluster.leader(1));
      for (const { name } of cluster.all.filter((node) => node !== behind)) {
        cluster.network.setLatency(60_000, name, behind?.name ?? '');
      }
      const orders = db.keyspace('orders');
      await orders.put('a', '1');
      for (let read = 0; read < 6; read++) expect((await orders.get('a', { consistency: 'stale' }))?.text()).toBe('1');
    }));
});

describe('dropping a keyspace', () => {
  test('ends its watches, locks and registrations; the next write of any client starts an empty one', () =>
    withClients(async (db, other, cluster) => {
      const orders = db.keyspace('orders');
      const { cursor } = await orders.put('old', '').then(() => orders.range(ALL));
      const [lock, lease] = [await orders.lock('job', { ttlMs: 600_000 }), await orders.lease({ ttlMs: 1_000 })];
      const registration = await orders.register('worker', 'a');
      const loops = [orders.watch(ALL), orders.follow(ALL)].map((items) => loopOver<unknown, 0>(items, () => 0));
      const losses = [lock, lease].map(({ signal }) => outcomeOf(reasonOf(signal)));
      await sleep(cluster, 100);

      expect([await other.keyspaces.drop('orders'), await other.keyspaces.drop('orders')]).toEqual([true, false]);
      await sleep(cluster, 500);
      for (const { end } of loops)
        expect(String(end.error)).toContain('KeyspaceDropped: the keyspace "orders" was dropped');
      for (const { value } of losses) expect(value).toContain('its keyspace was dropped');
      await expect(registration.update('b')).rejects.toThrow('KeyspaceDropped');
      await expect(orders.put('late', '', { lock })).rejects.toThrow('LeaseExpired');
      await expect(orders.watch(ALL, { cursor: cursor as string }).started).rejects.toThrow('was dropped');
      expect(await db.keyspaces.list()).toEqual([]);

      await other.keyspace('orders').put('first', '');
      await db.keyspaces.drop('orders');
      await other.keyspace('orders').put('new', '');
      expect((await orders.range(ALL)).kvs.map((pair) => pair.keyText())).toEqual(['new']);
    }));

  test('is finished by whoever finds it half done', () =>
    withClients(async (db, other) => {
      const orders = db.keyspace('orders');
      for (let at = 0; at < 2_100; at += 100) {
        await orders.txn({ success: Array.from({ length: 100 }, (_, key) => op.put(`${at + key}`, '')) });
      }
      const { id } = (await db.json<{ id: number }>().get('name/orders', { keyspace: DIRECTORY_KEYSPACE }))!;
      const { group } = await orders.put('old', '');
      const command = { keyspace: id, operation: { kind: 'keyspaceDrop' } } as const;
      const step = () =>
        other.core.caller.send(
          { mode: 'write', name: 'drop', command, to: groupWide(group), options: {} },
          (answer) => answer,
        );
      expect(await step()).toMatchObject({ more: true });
      await orders.put('new', '');
      expect(await step()).toMatchObject({ deleted: 0 });
      expect(await other.keyspaces.list()).toMatchObject([{ name: 'orders', keyCount: 1 }]);
    }));

  test('does not run the callback of a lock twice', () =>
    withClients(async (db) => {
      const orders = db.keyspace('orders');
      let runs = 0;
      const work = async (): Promise<void> => {
        runs++;
        const watch = orders.watch('k');
        await watch.started;
        await db.keyspaces.drop('orders');
        await collected(watch);
      };
      await expect(orders.lock('job', work)).rejects.toThrow('KeyspaceDropped');
      expect(runs).toBe(1);
    }));
});
