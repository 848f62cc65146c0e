import { expect, test } from 'vitest';
import { Lanes } from './lanes.js';

test('a burst that came before its tenant turned slow is refused, so that its connection has room for others', async () => {
  let nowMs = 0;
  const member = { runtime: { now: () => nowMs }, replicas: { find: () => undefined } };
  const { promise: begun, resolve: begin } = Promise.withResolvers<void>();
  const endless = { isOutdated: () => false, visit: () => new Promise(() => begin()) };
  const lanes = new Lanes(member as never, endless as never);
  const errors: unknown[] = [];
  const job = { caller: undefined, calls: [], isWanted: () => true, answer: () => undefined };
  for (let count = 0; count < 900; count++)
    lanes.read({ group: 1, key: 'a' }, { ...job, fail: (error) => errors.push(error) });
  await begun;
  lanes.shorten();
  expect(errors).toEqual([]);
  nowMs = 1_000;
  lanes.shorten();
  expect(900 - errors.length).toBe(64);
  expect(errors[0]).toMatchObject({ code: 'Overloaded', outcome: 'definite' });
});
