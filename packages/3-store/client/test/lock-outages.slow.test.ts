import { describe, expect, test } from 'vitest';
import { clientProcess, loopOver, outcomeOf, start } from './lock-cluster.js';

describe('during an outage', () => {
  test.each(['on', 'off'] as const)(
    'waiters and observers keep waiting, whenever they started (sessions %s)',
    async (sessions) => {
      const cluster = await start(1);
      const [holder, client] = [await cluster.connect(), await cluster.connect({ sessions })];
      await cluster.settle(holder.elect('job'));
      const early = outcomeOf(client.elect('job', { value: 'early' }));
      await cluster.virtual.advance(100);
      const inFlight = outcomeOf(client.lock('other'));
      for (const name of ['n1', 'n2']) cluster.node(name).crash('none');
      await cluster.virtual.advance(5_000);
      const late = outcomeOf(client.lock('third'));
      const leaders = loopOver(client.observe('job'), (leader) => leader?.value);
      const workers = loopOver(client.follow({ prefix: 'worker/' }), (pairs) => pairs.size);
      await cluster.virtual.advance(90_000);
      expect([early, inFlight, late, leaders.end, workers.end].filter(({ state }) => state !== 'pending')).toEqual([]);
      for (const name of ['n1', 'n2']) await cluster.node(name).start();
      // Sooner than the time to live: the former holder and the standby end their old leases.
      await cluster.virtual.advance(8_000);
      expect([early, inFlight, late].map(({ value }) => value?.signal.aborted)).toEqual([false, false, false]);
      expect([leaders.seen.at(-1), workers.seen]).toEqual(['early', [0]]);
    },
  );

  test('a timeout or an abort signal ends a wait on time, and the timeout error names the outage', async () => {
    const cluster = await start(2);
    const client = await cluster.connect();
    for (const name of ['n1', 'n2']) cluster.node(name).crash('none');
    const end = new AbortController();
    const waits = (options: { timeoutMs: number } | { signal: AbortSignal }) => [
      outcomeOf(client.lock('job', options)),
      loopOver(client.observe('job', options), String).end,
      loopOver(client.follow('key', options), String).end,
    ];
    const [timed, signalled] = [waits({ timeoutMs: 25_000 }), waits({ signal: end.signal })];
    await cluster.virtual.advance(24_999);
    expect([...timed, ...signalled].filter(({ state }) => state !== 'pending')).toEqual([]);
    end.abort();
    await cluster.virtual.advance(2);
    for (const { error } of timed) expect(error).toMatchObject({ code: 'Timeout', cause: expect.anything() });
    for (const { error } of signalled) expect(error).toMatchObject({ code: 'Aborted' });
  });

  test('release waits only as long as the lock is still valid', async () => {
    const cluster = await start(3);
    const { client } = await clientProcess(cluster, 'holder');
    const [first, second] = await cluster.settle(
      Promise.all(['a', 'b'].map((name) => client.lock(name, { ttlMs: 1_000 }))),
    );
    cluster.network.isolate('holder');
    await cluster.settle(first!.release(), 1_000);
    await cluster.until(() => second!.signal.aborted);
    await cluster.settle(second!.release(), 1);
  });
});

test('a non-retryable error ends the wait', async () => {
  const cluster = await start(4);
  const client = await cluster.connect();
  await expect(cluster.settle(client.lock('job', { value: new Uint8Array(1_100_000) }))).rejects.toThrow(
    'LimitExceeded',
  );
  await expect(client.lock('x'.repeat(5_000))).rejects.toThrow('5000 bytes in the name of a lock');
  // There is no group 42.
  await expect(cluster.settle(client.lock('job', { keyspace: 42 }), 11_000)).rejects.toMatchObject({
    outcome: 'definite',
  });
});

describe('closing a client', () => {
  test('leaves no lease or timer behind, at whichever moment it interrupts a call', async () => {
    const cluster = await start(5);
    const other = await cluster.connect();
    const long = { ttlMs: 600_000 };
    const held = await cluster.settle(other.lock('busy', long));
    for (let ms = 0; ms < 16; ms++) {
      const { client, timers } = await clientProcess(cluster, `closing${ms}`);
      const calls = [
        client.lock('busy', long),
        client.elect('free', long),
        client.tryLock('free', long),
        client.register('worker/1', 'a', long),
        client.lease({ ...long, key: 'a' }),
      ].map((call) => outcomeOf<unknown>(call));
      const loops = [loopOver(client.observe('free'), String), loopOver(client.follow({ prefix: 'worker/' }), String)];
      await cluster.virtual.advance(ms);
      const inFlight = calls.filter(({ state }) => state === 'pending');
      await cluster.settle(client.close());
      for (const { error } of inFlight) expect(error).toMatchObject({ code: 'Shutdown' });
      expect(loops.map(({ end }) => end.state)).toEqual(['resolved', 'resolved']);
      expect(timers.size).toBe(0);
      expect(await cluster.settle(other.leases.list())).toMatchObject([{ id: held.lease }]);
      await expect(client.lock('free')).rejects.toMatchObject({ code: 'Shutdown' });
    }
  });

  test('waits for a new leader if the current one is paused', async () => {
    const cluster = await start(7);
    const client = await cluster.connect();
    await cluster.settle(client.lock('job', { keyspace: 1, ttlMs: 600_000 }));
    cluster.leader(1)?.runtime.pause();
    await cluster.settle(client.close());
    expect(await cluster.settle((await cluster.connect()).contenders('job', { keyspace: 1 }))).toEqual([]);
  });

  test('does not hang when the client is cut off', async () => {
    const cluster = await start(6);
    const { client, timers } = await clientProcess(cluster, 'closing');
    await cluster.settle(Promise.all([client.lock('job'), client.register('worker/1', 'a')]));
    const waiter = outcomeOf(client.lock('job'));
    cluster.network.isolate('closing');
    const loops = [loopOver(client.observe('job'), String), loopOver(client.follow('key'), String)];
    await cluster.virtual.advance(15_000);
    await cluster.settle(client.close(), 2_100);
    expect([waiter.state, ...loops.map(({ end }) => end.state)]).toEqual(['rejected', 'resolved', 'resolved']);
    expect(timers.size).toBe(0);
  });
});
