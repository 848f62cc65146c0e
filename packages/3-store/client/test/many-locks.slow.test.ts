import { expect, test } from 'vitest';
import { outcomeOf, start } from './lock-cluster.js';

const LONG = { ttlMs: 600_000 };

test('waiters beyond a client’s queue limit are served in order, and do not use up its watches', async () => {
  const cluster = await start(1);
  const client = await cluster.connect({ limits: { watchesMax: 1 } });
  const held = await cluster.settle(client.lock('job', LONG));
  const order: number[] = [];
  const numbers = Array.from({ length: 1_100 }, (_, number) => number);
  const served = numbers.map(async (number) => {
    const lock = await client.lock('job', LONG);
    order.push(number);
    await lock.release();
  });
  const impatient = outcomeOf(client.lock('job', { timeoutMs: 500 }));
  await cluster.virtual.advance(1_000);
  expect(impatient.error).toMatchObject({ code: 'Timeout' });
  expect(await cluster.settle(client.contenders('job'))).toHaveLength(1 + 1_024);
  await cluster.settle(client.watch('config').started);
  await cluster.settle(Promise.all([held.release(), ...served]));
  expect(order).toEqual(numbers);
});

test('locks and registrations beyond a node’s watch limit still detect that their keys were deleted', async () => {
  const cluster = await start(2);
  const [client, other] = [await cluster.connect(), await cluster.connect()];
  const locks = await cluster.settle(
    Promise.all(Array.from({ length: 4_500 }, (_, at) => client.lock(`job${at}`, LONG))),
  );
  await cluster.settle(client.register('worker', 'a', LONG));
  await cluster.settle(client.watch('config').started);
  await cluster.settle(other.admin.split(1));
  await cluster.settle(Promise.all([other.delete({ prefix: '{lock/job44' }), other.delete('worker')]));
  await cluster.virtual.advance(1_000);
  expect(locks.filter(({ signal }) => signal.aborted)).toEqual(locks.filter(({ name }) => name.startsWith('job44')));
  expect(await cluster.settle(other.get('worker'))).toBeDefined();
  await cluster.settle(client.close());
  expect(await cluster.settle(other.leases.list())).toEqual([]);
});
