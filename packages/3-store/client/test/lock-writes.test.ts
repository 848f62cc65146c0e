import { expect, test } from 'vitest';
import { type FlotillaClient, type Lock, op } from '../src/index.js';
import { clientProcess, outcomeOf } from './lock-cluster.js';
import { RealCluster } from './real-cluster.js';

/** No keep-alive is due during a test. */
const LONG = { ttlMs: 600_000 };
const REFUSED = { code: 'LeaseExpired', outcome: 'definite' };

async function start(seed: number): Promise<RealCluster> {
  const cluster = await RealCluster.start({ seed });
  return cluster;
}

/** The keys of locks, and the leases, that are left. */
async function leftovers(client: FlotillaClient): Promise<unknown[]> {
  const left: unknown[] = [];
  for (const keyspace of [0, 1, 2]) {
    left.push(...(await client.range({ prefix: '{' }, { keyspace })).kvs, ...(await client.leases.list({ keyspace })));
  }
  return left;
}

test('every kind of write is applied while the lock is held, refused afterwards, and leaves nothing behind', async () => {
  const cluster = await start(1);
  const client = await cluster.connect();
  const run = async (): Promise<void> => {
    for (const [lockAt, keyspace] of [
      [0, 0],
      [1, 1],
      [0, 2],
    ] as const) {
      const lock = await client.elect('job', { keyspace: lockAt });
      const options = { lock, keyspace };
      const writes = [
        () => client.put('a', '1', options),
        () => client.add('a', 2, options),
        () => client.expire('a', 60_000, options),
        () => client.json<number>().update('a', (n = 0) => n * 2, options),
        () => client.txn().do(op.put('b/1', '')).commit(options),
        () => client.put('b/2', '', { ...options, ifMissing: true }),
        () => client.delete({ prefix: 'b/' }, options),
      ];
      for (const write of writes) await write();
      expect(await client.contenders('job', { keyspace: lockAt, election: true })).toHaveLength(1);
      await lock.release();
      expect(await leftovers(client)).toEqual([]);
      for (const write of writes) await expect(write()).rejects.toMatchObject(REFUSED);
      const { kvs } = await client.range({ prefix: '' }, { keyspace });
      expect(kvs.map((pair) => pair.text())).toEqual(['6']);
      await client.delete('a', { keyspace });
    }
    for (const lock of [undefined, 'job', {}]) {
      await expect(client.put('a', '', { lock: lock as never })).rejects.toThrow('lock must be a lock');
    }
  };
  await cluster.settle(run());
});

test('a write that is held up in the network is refused once the next holder has started', async () => {
  const cluster = await start(2);
  const other = await cluster.connect();
  await cluster.settle(other.admin.transfer(1, cluster.node('n1').node.nodeId));
  await cluster.settle(other.admin.transfer(2, cluster.node('n2').node.nodeId));
  const where = { ...LONG, keyspace: 1 };
  const cases = [
    { next: 'waits', wasShared: false, shared: false },
    { next: 'tries', wasShared: true, shared: false },
    { next: 'waits', wasShared: false, shared: true },
  ];
  for (const [at, { next, wasShared, shared }] of cases.entries()) {
    const name = `slow${at}`;
    const { client } = await clientProcess(cluster, name);
    const lock = await cluster.settle(client.lock('job', { ...where, shared: wasShared }));
    await cluster.settle(client.put('data', 'early', { lock, keyspace: 2 }));
    const waiting = next === 'waits' ? other.lock('job', { ...where, shared }) : undefined;
    // The check of the lock passes on n1. The write, and later the end of the permit, are stuck on the way to n2.
    cluster.network.clog(name, 'n2');
    const late = outcomeOf(client.put('data', 'late', { lock, keyspace: 2 }));
    await cluster.virtual.advance(50);
    await cluster.settle(other.leases.revoke(lock.lease, { keyspace: 1 }));
    const successor = await cluster.settle<Lock | undefined>(waiting ?? other.tryLock('job', where));
    cluster.network.restore();
    await cluster.until(() => late.state !== 'pending');
    expect(late.error).toMatchObject(REFUSED);
    expect((await cluster.settle(other.get('data', { keyspace: 2 })))?.text()).toBe('early');
    await cluster.settle(successor!.release());
  }
  expect(await cluster.settle(leftovers(other))).toEqual([]);
});

test('a write after a revocation or a deleted key is refused, although the holder has not heard of it', async () => {
  const cluster = await start(3);
  const { client } = await clientProcess(cluster, 'deaf');
  const other = await cluster.connect();
  const ends = [
    (lock: Lock) => other.leases.revoke(lock.lease, { keyspace: 1 }),
    (lock: Lock) => other.delete(`{lock/job}/w/${lock.lease}`, { keyspace: 1 }),
  ];
  for (const end of ends) {
    const lock = await cluster.settle(client.lock('job', { ...LONG, keyspace: 1 }));
    await cluster.settle(client.put('data', 'early', { lock, keyspace: 2 }));
    for (const { name } of cluster.all) cluster.network.clog(name, 'deaf');
    await cluster.settle<unknown>(end(lock));
    // Without a permit yet, beside the lock, and with a permit.
    const writes = [0, 1, 2].map((keyspace) => outcomeOf(client.put('late', '', { lock, keyspace })));
    await cluster.virtual.advance(100);
    cluster.network.restore();
    await cluster.virtual.advance(500);
    expect(writes).toMatchObject([{ error: REFUSED }, { error: REFUSED }, { error: REFUSED }]);
    expect(await cluster.settle(leftovers(other))).toEqual([]);
  }
});

test('a holder keeps writing after a split, the end of a permit, and another reader’s arrival', async () => {
  const cluster = await start(4);
  const [client, other] = [await cluster.connect(), await cluster.connect()];
  const keys = Array.from({ length: 8 }, (_, at) => `key/${at}`);
  const run = async (): Promise<void> => {
    const lock = await client.lock('job', { ...LONG, shared: true });
    const addToAll = (): Promise<number[]> => Promise.all(keys.map((key) => client.add(key, 1, { lock })));
    await addToAll();
    const permits = (await other.leases.list()).filter(({ id }) => id !== lock.lease);
    await other.lock('job', { shared: true }, () => undefined);
    expect(await other.leases.list()).toHaveLength(1 + keys.length);
    await other.leases.revoke(permits[0]!.id);
    await other.admin.split(1);
    expect(await addToAll()).toEqual(keys.map(() => 2));
    expect((await client.delete({ prefix: 'key/' }, { lock })).deleted).toBe(keys.length);
    await client.close();
    expect(await leftovers(other)).toEqual([]);
  };
  await cluster.settle(run());
});

test('the next holder clears more records than one read returns, also those of a group that is gone', async () => {
  const cluster = await start(5);
  const client = await cluster.connect();
  for (const ids of [1_000, 2_000]) {
    const records = Array.from({ length: 70 }, (_, at) => op.put(`{lock/job}+${ids + at}`, 'w 2'));
    await cluster.settle(client.txn({ success: records }));
  }
  const { id } = await cluster.settle(client.leases.grant({ ...LONG, keyspace: 2 }));
  await cluster.settle(client.put(`{lock/job}+${id}`, 'w 2'));
  await cluster.settle(client.put('{lock/job}+7', 'w 99'));
  await cluster.settle(client.lock('job', () => undefined));
  // Any contender can write a record, so one that names an ordinary lease must not end it.
  expect(await cluster.settle(leftovers(client))).toMatchObject([{ id }]);
});

test('a dropped keyspace ends the locks in it, but not those that guard its data', async () => {
  const cluster = await start(6);
  const client = await cluster.connect();
  const orders = client.keyspace('orders');
  const run = async (): Promise<void> => {
    const [inside, outside] = [await orders.lock('job', LONG), await client.lock('job', LONG)];
    await client.put('a', '', { lock: inside });
    await orders.put('a', '', { lock: outside });
    await client.keyspaces.drop('orders');
    await expect(client.put('a', '', { lock: inside })).rejects.toMatchObject(REFUSED);
    expect(await orders.add('a', 1, { lock: outside })).toBe(1);
  };
  await cluster.settle(run());
});
