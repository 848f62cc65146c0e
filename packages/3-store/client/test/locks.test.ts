import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { FlotillaClient, Lock, LockNamesOptions } from '../src/index.js';
import { WatchLeg } from '../src/watch/watch-leg.js';
import { allOf, clientProcess, start } from './lock-cluster.js';

const TTL_MS = 5_000;

describe('locks', () => {
  test('are granted in request order, with increasing fencing tokens', async () => {
    const cluster = await start(1);
    const clients = [await cluster.connect(), await cluster.connect(), await cluster.connect()];
    const order: number[] = [];
    const tokens: number[] = [];
    let holders = 0;
    const take = async (client: FlotillaClient, number: number): Promise<void> => {
      const lock = await client.lock('job', { ttlMs: TTL_MS });
      order.push(number);
      tokens.push(lock.token);
      expect(++holders).toBe(1);
      await new Promise<void>((resolve) => cluster.virtual.createRuntime().setTimer(100, resolve));
      holders--;
      await lock.release();
    };
    const taking: Promise<void>[] = [];
    for (let number = 0; number < 9; number++) {
      taking.push(take(clients[number % 3] as FlotillaClient, number));
      await cluster.virtual.advance(20);
    }
    await cluster.settle(Promise.all(taking));
    expect(order).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8]);
    expect(tokens).toEqual(tokens.toSorted((a, b) => a - b));
    expect(new Set(tokens).size).toBe(9);
  });

  test('are listed by name, once each, without elections, permits or data under their hash tag', async () => {
    const cluster = await start(1);
    const db = await cluster.connect();
    const namesOf = (options: LockNamesOptions) => cluster.settle(allOf(db.lockNames(options)));
    for (const name of ['job/a', 'job/a', 'job/%7D}', 'other']) await cluster.settle(db.lock(name, { shared: true }));
    await cluster.settle(db.put('far', 'away', { lock: await cluster.settle(db.lock('job/b')) }));
    await cluster.settle(Promise.all([db.put('{lock/job/c}/data', ''), db.elect('job/d')]));
    expect(await namesOf({ prefix: 'job/' })).toEqual(['job/%7D}', 'job/a', 'job/b']);
    expect(await namesOf({ prefix: 'job/%' })).toEqual(['job/%7D}']);
    expect(await namesOf({ election: true })).toEqual(['job/d']);
    await expect(namesOf({ prefix: 7 as never })).rejects.toThrow('InvalidArgument');
  });

  test('support tryLock, a timeout and cancellation', async () => {
    const cluster = await start(2);
    const [first, second] = [await cluster.connect(), await cluster.connect()];
    const lock = (await cluster.settle(first.tryLock('job'))) as Lock;
    expect(await cluster.settle(second.tryLock('job'))).toBeUndefined();
    await expect(cluster.settle(second.lock('job', { timeoutMs: 2_000 }))).rejects.toThrow('Timeout');
    const end = new AbortController();
    const waiting = second.lock('job', { signal: end.signal });
    await cluster.virtual.advance(1_000);
    end.abort();
    await expect(cluster.settle(waiting)).rejects.toThrow('Aborted');
    await cluster.settle(lock.release());
    expect((await cluster.settle(second.tryLock('job')))?.token).toBeGreaterThan(lock.token);
  });

  test('are shared by readers; a writer waits for all current readers and blocks later ones', async () => {
    const cluster = await start(3);
    const client = await cluster.connect();
    const readers = await cluster.settle(Promise.all([1, 2].map(() => client.lock('table', { shared: true }))));
    const events: string[] = [];
    const writer = client.lock('table').then((lock) => (events.push('writer'), lock));
    await cluster.virtual.advance(200);
    const late = client.lock('table', { shared: true }).then((lock) => (events.push('late reader'), lock));
    await cluster.virtual.advance(1_000);
    for (const reader of readers) {
      expect(events).toEqual([]);
      await cluster.settle(reader.release());
    }
    await cluster.settle((await cluster.settle(writer)).release());
    await cluster.settle(late);
    expect(events).toEqual(['writer', 'late reader']);
  });

  test('stay held through a leader crash and while the client is idle', async () => {
    const cluster = await start(4);
    const client = await cluster.connect();
    const lock = await cluster.settle(client.lock('job', { ttlMs: TTL_MS }));
    for (const name of ['n1', 'n2']) {
      cluster.node(name).crash('none');
      await cluster.virtual.advance(3 * TTL_MS);
      expect(lock.signal.aborted).toBe(false);
      expect(lock.remainingMs).toBeGreaterThan(TTL_MS / 2);
      expect(lock.remainingMs).toBeLessThanOrEqual(TTL_MS * 0.9);
      await cluster.node(name).start();
      await cluster.allSettled();
    }
    expect(await cluster.settle(client.tryLock('job'))).toBeUndefined();
  });

  test('a holder paused for longer than the TTL sees at its next check that it lost the lock to another client', async () => {
    const cluster = await start(5);
    const { client, runtime } = await clientProcess(cluster, 'paused');
    const other = await cluster.connect();
    const lock = await cluster.settle(client.lock('job', { ttlMs: TTL_MS }));
    const begun = cluster.virtual.now();
    runtime.pause();
    const next = await cluster.settle(other.lock('job'));
    expect(cluster.virtual.now() - begun).toBeLessThan(TTL_MS * 1.2);
    expect(next.token).toBeGreaterThan(lock.token);
    let seen: boolean | undefined;
    runtime.nextTurn(() => (seen = lock.signal.aborted));
    runtime.resume();
    await cluster.until(() => seen !== undefined);
    expect(seen).toBe(true);
    expect(lock.remainingMs).toBe(0);
    expect(() => lock.signal.throwIfAborted()).toThrow('LeaseExpired');
  });

  test.each([false, true])('a waiter whose lease was revoked does not get the lock (shared: %s)', async (shared) => {
    const cluster = await start(11);
    const client = await cluster.connect();
    const first = await cluster.settle(client.lock('job'));
    const holders: string[] = [];
    const revoked = client.lock('job', { shared, ttlMs: 60_000 }).then(() => holders.push('revoked'));
    await cluster.virtual.advance(200);
    for (const { id } of await cluster.settle(client.leases.list())) {
      if (id !== first.lease) await cluster.settle(client.leases.revoke(id));
    }
    const next = client.lock('job').then((lock) => (holders.push('next'), lock));
    await cluster.virtual.advance(200);
    await cluster.settle(first.release());
    await cluster.virtual.advance(1_000);
    expect(holders).toEqual(['next']);
    await cluster.settle((await next).release());
    await cluster.settle(revoked);
  });

  test('a waiter does not poll when the holder’s key is older than the compacted revision', async () => {
    const cluster = await start(12);
    const client = await cluster.connect();
    const keyspace = 1;
    const first = await cluster.settle(client.lock('job', { keyspace }));
    await cluster.settle(client.put('other', '1', { keyspace }));
    const { revision } = await cluster.settle(client.put('other', '2', { keyspace }));
    await cluster.settle(client.compact({ keyspace, revision }));
    const watch = vi.spyOn(WatchLeg.prototype, 'begin');
    onTestFinished(() => watch.mockRestore());
    const next = client.lock('job', { keyspace });
    await cluster.virtual.advance(1_000);
    // Its own key, and at most the holder's.
    expect(watch.mock.calls.length).toBeLessThanOrEqual(2);
    await cluster.settle(first.release());
    await cluster.settle(next);
  });

  test('report their holders and waiters in order of arrival', async () => {
    const cluster = await start(14);
    const client = await cluster.connect();
    const first = await cluster.settle(client.lock('job', { shared: true, value: 'a' }));
    for (const [value, shared] of Object.entries({ b: true, c: false, d: true })) {
      client.lock('job', { shared, value }).catch(() => undefined);
      await cluster.virtual.advance(100);
    }
    const leadership = await cluster.settle(client.elect('job', { value: 'e' }));
    expect(await cluster.settle(client.contenders('job'))).toMatchObject([
      { value: 'a', shared: true, holds: true, token: first.token, lease: first.lease },
      { value: 'b', shared: true, holds: true },
      { value: 'c', shared: false, holds: false },
      { value: 'd', shared: true, holds: false },
    ]);
    expect(await cluster.settle(client.contenders('job', { election: true }))).toEqual([
      { value: 'e', shared: false, holds: true, token: leadership.token, lease: leadership.lease },
    ]);
  });

  test('reject a misspelt option', async () => {
    const client = await (await start(13)).connect();
    await expect(client.lock('job', { ttl: 5_000 } as never)).rejects.toThrow(/ttlMs.*got "ttl"/);
  });

  test('names may contain any characters without colliding', async () => {
    const cluster = await start(6);
    const client = await cluster.connect();
    const names = ['a', 'a}', 'a}/w', 'a%7D', '%', '{', 'a/b', ' ', 'ü'];
    const locks = await cluster.settle(Promise.all(names.map((name) => client.tryLock(name))));
    expect(locks.every((lock) => lock !== undefined)).toBe(true);
  });

  test('closing a client releases its locks at once', async () => {
    const cluster = await start(7);
    const [first, second] = [await cluster.connect(), await cluster.connect()];
    const lock = await cluster.settle(first.lock('job'));
    await cluster.settle(first.close());
    expect(lock.signal.aborted).toBe(true);
    expect(await cluster.settle(second.tryLock('job'))).toBeDefined();
  });
});

test('an election has one leader at a time, and other clients can observe it', async () => {
  const cluster = await start(8);
  const [first, second, third] = [await cluster.connect(), await cluster.connect(), await cluster.connect()];
  const seen: (string | undefined)[] = [];
  void (async () => {
    for await (const leader of third.observe('scheduler')) seen.push(leader?.value);
  })().catch(() => undefined);
  await cluster.until(() => seen.length === 1);
  const leadership = await cluster.settle(first.elect('scheduler', { value: 'one' }));
  const next = second.elect('scheduler', { value: 'two' });
  await cluster.virtual.advance(500);
  await cluster.settle(leadership.proclaim('one, again'));
  await cluster.virtual.advance(500);
  await cluster.settle(leadership.resign());
  await cluster.settle((await cluster.settle(next)).resign());
  await cluster.until(() => seen.at(-1) === undefined && seen.length > 3);
  expect(seen.filter((value, at) => at === 0 || value !== seen[at - 1])).toEqual([
    undefined,
    'one',
    'one, again',
    'two',
    undefined,
  ]);
});

test('a registration exists while its process lives, and returns after an interruption', async () => {
  const cluster = await start(9);
  const { client, runtime } = await clientProcess(cluster, 'paused');
  const watcher = await cluster.connect();
  const view = watcher.follow({ prefix: 'service/' });
  let there: string[] = [];
  void (async () => {
    for await (const pairs of view) there = [...pairs].map(([key, pair]) => `${key} ${pair.text()}`);
  })();
  const registration = await cluster.settle(client.register('service/1', 'a', { ttlMs: TTL_MS }));
  await cluster.until(() => there.join() === 'service/1 a');
  await cluster.settle(registration.update('b'));
  await cluster.until(() => there.join() === 'service/1 b');
  runtime.pause();
  await cluster.until(() => there.length === 0);
  runtime.resume();
  await cluster.until(() => there.join() === 'service/1 b');
  await cluster.settle(registration.release());
  await cluster.until(() => there.length === 0);
  view.close();
});

test('a client’s leases keep its keys alive, and operators can list and revoke them', async () => {
  const cluster = await start(10);
  const client = await cluster.connect();
  await expect(client.lease()).rejects.toThrow('key must be given');
  const lease = await cluster.settle(client.lease({ key: '{ada}/cart', ttlMs: TTL_MS }));
  await cluster.settle(client.put('{ada}/cart', '1', { lease: lease.id }));
  await expect(cluster.settle(client.put('{bob}/cart', '1', { lease: lease.id }))).rejects.toThrow('another vShard');
  await cluster.virtual.advance(3 * TTL_MS);
  const info = await cluster.settle(client.leases.get(lease.id));
  expect(info).toMatchObject({ id: lease.id, ttlMs: TTL_MS, keyCount: 1 });
  expect(await cluster.settle(client.leases.list())).toHaveLength(1);
  await cluster.settle(client.leases.revoke(lease.id));
  expect(await cluster.settle(client.get('{ada}/cart'))).toBeUndefined();
  await cluster.virtual.advance(TTL_MS);
  expect(lease.signal.aborted).toBe(true);
  const alone = await cluster.settle(client.leases.grant({ key: 'x', ttlMs: TTL_MS }));
  expect(await cluster.settle(client.leases.keepAlive(alone.id))).toBe(TTL_MS);
  await cluster.virtual.advance(TTL_MS + 1_000);
  expect(await cluster.settle(client.leases.keepAlive(alone.id))).toBe(0);
});

test('lock with a callback resolves to its result, and releases the lock however the callback ends', async () => {
  const cluster = await start(20);
  const client = await cluster.connect();
  const holders = (): Promise<number> => client.contenders('job').then(({ length }) => length);
  expect(await cluster.settle(client.lock('job', holders))).toBe(1);
  const failing = client.lock('job', { ttlMs: 60_000 }, ({ name }) => Promise.reject(new RangeError(name)));
  await expect(cluster.settle(failing)).rejects.toThrow(new RangeError('job'));
  await expect(client.lock('job', {}, 5 as never)).rejects.toThrow('callback must be a function');
  await expect(client.lock('job', holders as never, {} as never)).rejects.toThrow('options must come before');
  expect(await cluster.settle(holders())).toBe(0);
});
