import { expect, test } from 'vitest';
import { TenantQueues } from './tenant-queues.js';

test('a burst that came before its tenant turned slow is refused, so that its connection has space for others', async () => {
  let nowMs = 0;
  const member = { runtime: { now: () => nowMs }, replicas: { find: () => undefined } };
  const { promise: begun, resolve: begin } = Promise.withResolvers<void>();
  const endless = { isOutdated: () => false, prepare: () => new Promise(() => begin()) };
  const queues = new TenantQueues(member as never, endless as never);
  const errors: unknown[] = [];
  const job = { caller: undefined, calls: [], isWanted: () => true, answer: () => undefined };
  for (let count = 0; count < 900; count++)
    queues.read({ group: 1, key: 'a' }, { ...job, fail: (error) => errors.push(error) });
  await begun;
  queues.shorten();
  expect(errors).toEqual([]);
  nowMs = 1_000;
  queues.shorten();
  expect(900 - errors.length).toBe(64);
  expect(errors[0]).toMatchObject({ code: 'Overloaded', outcome: 'definite' });
});
