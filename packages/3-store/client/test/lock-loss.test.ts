import { describe, expect, test } from 'vitest';
import { type FlotillaClient, type Lock, op } from '../src/index.js';
import { clientProcess, loopOver, outcomeOf, reasonOf, start } from './lock-cluster.js';

/** No keep-alive is due during a test. */
const LONG = { ttlMs: 600_000 };

describe('a lock holder’s abort signal', () => {
  test('aborts at once with the cause, however the lock or leadership ends', async () => {
    const cluster = await start(1);
    const [client, other] = [await cluster.connect(), await cluster.connect()];
    const ends: readonly (readonly [(key: string, lock: Lock) => Promise<unknown>, string])[] = [
      [(key) => other.delete(key), 'its key was deleted.'],
      [() => Promise.all(['{lock/', '{elect/'].map((prefix) => other.delete({ prefix }))), 'its key was deleted.'],
      [(key) => other.txn({ success: [op.delete(key)] }), 'its key was deleted.'],
      [(_, { lease }) => other.leases.revoke(lease), 'it was revoked.'],
    ];
    for (const kind of ['lock', 'elect'] as const) {
      for (const [end, cause] of ends) {
        const lock = await cluster.settle(client[kind]('job', LONG));
        const reason = reasonOf(lock.signal);
        await cluster.settle(end(`{${kind}/job}/w/${lock.lease}`, lock));
        expect(await cluster.settle(reason, 50)).toContain(cause);
      }
    }
    await cluster.virtual.advance(100);
    expect(await cluster.settle(other.leases.list())).toEqual([]);
  });

  test('aborts if the node that watches its key is cut off from the leader', async () => {
    const cluster = await start(2);
    const [client, other] = [await cluster.connect(), await cluster.connect()];
    const lock = await cluster.settle(client.lock('job', { keyspace: 1, ttlMs: 3_000 }));
    const former = cluster.leader(1);
    const [next, third] = cluster.all.filter((node) => node !== former);
    await cluster.settle(other.admin.transfer(1, next!.node.nodeId));
    await cluster.virtual.advance(1_500);
    for (const { name } of [next!, third!]) cluster.network.disconnect(former!.name, name);
    await cluster.settle(other.delete({ prefix: '{lock/' }, { keyspace: 1 }));
    expect(await cluster.settle(reasonOf(lock.signal), 1_000)).toContain('its key was deleted');
  });

  test('aborts after each cluster recovery, while waiters, registrations and observers continue', async () => {
    const cluster = await start(3);
    const [client, standby] = [await cluster.connect(), await cluster.connect()];
    await cluster.settle(client.register('worker/1', 'a', LONG));
    const workers = loopOver(standby.follow({ prefix: 'worker/' }), (pairs) => [...pairs.keys()].join());
    const leaders = loopOver(standby.observe('job'), (leader) => leader?.value);
    let leadership = await cluster.settle(client.elect('job', LONG));
    // Without skipped revisions, only the client can tell that a watch has lost its history.
    for (const [round, skipped] of [1e9, 0, 1e9].entries()) {
      const next = standby.elect('job', { ...LONG, value: `standby ${round}` });
      const reason = reasonOf(leadership.signal);
      const watch = loopOver(client.watch('config'), () => undefined);
      await cluster.virtual.advance(500);
      for (const node of cluster.all) node.crash('none');
      await cluster.settle(cluster.recover(cluster.node('n1'), skipped));
      expect(await cluster.settle(reason, 10_000)).toContain('the cluster was restored or recovered');
      const { token } = leadership;
      leadership = await cluster.settle(next, 10_000);
      expect(leadership.token).toBeGreaterThan(token);
      await cluster.settle(client.put('worker/2', String(round)));
      await cluster.virtual.advance(5_000);
      expect(watch.end.error).toMatchObject({ code: 'Compacted' });
      expect([workers.seen.at(-1), leaders.seen.at(-1)]).toEqual(['worker/1,worker/2', `standby ${round}`]);
    }
  });
});

test('a leader whose key is gone cannot write it again', async () => {
  const cluster = await start(4);
  const client = await cluster.connect();
  const leadership = await cluster.settle(client.elect('job', { ...LONG, keyspace: 1 }));
  await cluster.settle(client.put('session', '', { keyspace: 1 }));
  const calls = [client.delete({ prefix: '{elect/' }, { keyspace: 1 }), leadership.proclaim('still here')];
  expect((await cluster.settle(Promise.allSettled(calls)))[1]).toMatchObject({ reason: { code: 'LeaseExpired' } });
});

test('a waiter whose key is deleted queues again, while the holder keeps the lock', async () => {
  const cluster = await start(5);
  const client = await cluster.connect();
  const first = await cluster.settle(client.lock('job', LONG));
  const next = client.lock('job', LONG);
  await cluster.virtual.advance(100);
  const [, waiter] = await cluster.settle(client.contenders('job'));
  await cluster.settle(client.delete(`{lock/job}/w/${waiter!.lease}`));
  await cluster.virtual.advance(100);
  const [holder, again] = await cluster.settle(client.contenders('job'));
  expect(holder?.token).toBe(first.token);
  expect(again?.token).toBeGreaterThan(waiter!.token);
  await cluster.settle(first.release());
  expect((await cluster.settle(next)).token).toBe(again?.token);
});

describe('a delayed response', () => {
  const calls = {
    lock: (client: FlotillaClient) => client.lock('job', { keyspace: 1, ttlMs: 2_000 }),
    tryLock: (client: FlotillaClient) => client.tryLock('job', { keyspace: 1, ttlMs: 2_000 }),
    lease: (client: FlotillaClient) => client.lease({ keyspace: 1, ttlMs: 2_000 }),
  };

  test.each([
    ['lock', 'expiry'],
    ['lock', 'delete'],
    ['tryLock', 'expiry'],
    ['tryLock', 'delete'],
    ['tryLock', 'revoke'],
    ['lease', 'expiry'],
    ['lease', 'revoke'],
  ] as const)('does not make %s return a lease that was lost by %s', async (call, loss) => {
    const cluster = await start(6);
    const { client } = await clientProcess(cluster, 'late');
    const other = await cluster.connect();
    const where = { keyspace: 1 };
    await cluster.settle(client.put('session', '', where));
    for (const { name } of cluster.all) cluster.network.clog(name, 'late');
    const answer = outcomeOf<{ readonly signal: AbortSignal } | undefined>(calls[call](client));
    await cluster.virtual.advance(200);
    const [lost] = await cluster.settle(other.leases.list(where));
    if (loss === 'expiry') await cluster.virtual.advance(3_000);
    else
      await cluster.settle<unknown>(
        loss === 'delete' ? other.delete({ prefix: '{lock/' }, where) : other.leases.revoke(lost!.id, where),
      );
    cluster.network.restore();
    await cluster.until(() => answer.state !== 'pending');
    await cluster.virtual.advance(5_000);
    expect(answer.value?.signal.aborted).toBe(false);
    expect(await cluster.settle(other.leases.list(where))).toHaveLength(1);
  });
});
