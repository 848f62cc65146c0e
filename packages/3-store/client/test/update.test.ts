import { delay } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import type { KeyValuePair, UpdateOptions } from '../src/index.js';
import { FakeCluster } from './fake-cluster.js';
import { outcomeOf, start } from './lock-cluster.js';

const increment = (pair: KeyValuePair | undefined): string => String(Number(pair?.text() ?? 0) + 1);
const never = (): Promise<never> => new Promise(() => undefined);

test('calls of one client take turns in order, and wait beyond the timeout while the queue moves', async () => {
  const cluster = await FakeCluster.start();
  const client = await cluster.connect();
  const runtime = cluster.world.createRuntime();
  let attempts = 0;
  const slowly = (pair: KeyValuePair | undefined): Promise<string> =>
    delay(runtime, 100).then(() => (attempts++, increment(pair)));
  const pairs = await cluster.settle(Promise.all(Array.from({ length: 200 }, () => client.update('n', slowly))));
  expect(pairs.map((pair) => Number(pair?.text()))).toEqual(Array.from({ length: 200 }, (_, at) => at + 1));
  expect(attempts).toBe(200);
  expect(pairs.at(-1)).toEqual(await cluster.settle(client.get('n')));
});

test('a change that throws, and a caller that aborts or times out, do not block the others', async () => {
  const cluster = await FakeCluster.start();
  const client = await cluster.connect();
  const abort = new AbortController();
  const calls = [
    client.update('n', () => Promise.reject(new RangeError('no'))),
    client.update('n', never, { timeoutMs: 500 }),
    client.update('n', increment, { signal: abort.signal }),
    client.update('n', () => 5 as never),
    client.update('n', increment),
  ];
  abort.abort();
  expect(await cluster.settle(Promise.allSettled(calls))).toMatchObject([
    { reason: { name: 'RangeError' } },
    { reason: { code: 'Timeout', outcome: 'definite' } },
    { reason: { code: 'Aborted', outcome: 'definite' } },
    { reason: { code: 'InvalidArgument' } },
    { value: { version: 1 } },
  ]);
});

test('an update of the same key inside change fails instead of hanging', async () => {
  const cluster = await FakeCluster.start();
  const client = await cluster.connect();
  const nested = async (): Promise<string> => increment(await client.update('n', increment));
  expect((await cluster.failure(client.update('n', nested))).message).toContain('must not update its own key "n"');
  const late = await cluster.failure(client.update('n', () => client.get('other').then(nested)));
  expect(late.message).toContain('its change waits for this update');
  expect(await cluster.settle(client.get('n'))).toBeUndefined();
});

test('rejects with Conflict after attemptsMax attempts', async () => {
  const cluster = await start(2);
  const client = await cluster.connect();
  const disturbed = (): Promise<string> => client.put('n', 'theirs').then(() => 'mine');
  const error = await cluster.settle(
    client.update('n', disturbed, { attemptsMax: 3 }).catch((cause: unknown) => cause),
  );
  expect(error).toMatchObject({ code: 'Conflict', outcome: 'definite', details: { key: 'n', attempts: 3 } });
  expect((await cluster.settle(client.get('n')))?.version).toBe(3);
});

test('a write with an unknown outcome is not repeated, and the error says so', async () => {
  const cluster = await FakeCluster.start();
  const client = await cluster.connect({ sessions: 'off' });
  for (const [fault, options] of [['applyAndBreak'], ['applySilently', { timeoutMs: 100 }]] as const) {
    for (const id of [1, 2, 3]) cluster.node(id).script = ({ kind }) => (kind === 'propose' ? fault : undefined);
    expect((await cluster.failure(client.update(fault, increment, options))).outcome).toBe('unknown');
    expect((await cluster.settle(client.get(fault)))?.text()).toBe('1');
  }
});

test('closing the client ends the calls that wait', async () => {
  const cluster = await FakeCluster.start();
  const client = await cluster.connect();
  const calls = [client.update('n', never), client.update('n', increment)].map(outcomeOf);
  await cluster.world.advance(100);
  await cluster.settle(client.close());
  expect(calls).toMatchObject([{ error: { code: 'Shutdown' } }, { error: { code: 'Shutdown' } }]);
});

test('several clients on one key all finish, and the key keeps its lease', async () => {
  const cluster = await start(1);
  const clients = [await cluster.connect(), await cluster.connect(), await cluster.connect()];
  const { id } = await cluster.settle(clients[0]!.lease({ key: 'n' }));
  await cluster.settle(clients[0]!.put('n', '0', { lease: id }));
  const calls = clients.flatMap((client) => Array.from({ length: 20 }, () => client.update('n', increment)));
  await cluster.settle(Promise.all(calls));
  const pair = await cluster.settle(clients[0]!.get('n'));
  expect([pair?.text(), pair?.lease]).toEqual(['60', id]);
});

test('the key keeps its expiry, unless ttlMs is given', async () => {
  const cluster = await start(3);
  const client = await cluster.connect();
  const minutesAfter = async (options: UpdateOptions): Promise<number> => {
    await client.update('n', increment, options);
    return Math.round(((await client.get('n', { withTtl: true }))?.ttlMs ?? Infinity) / 60_000);
  };
  for (const [options, minutes] of [
    [{ ttlMs: 60_000, keepTtl: true }, 1],
    [{}, 1],
    [{ ttlMs: 120_000 }, 2],
    [{ ttlMs: 60_000, keepTtl: true }, 2],
    [{ keepTtl: false }, Infinity],
  ] as const) {
    expect(await cluster.settle(minutesAfter(options))).toBe(minutes);
  }
});
