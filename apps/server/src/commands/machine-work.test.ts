import { expect, test } from 'vitest';
import { orderAll } from './machine-work.js';

test('64 orders are in flight, but only one for each instance', async () => {
  const ofOne = ['first', 'second'].map((id) => ({ key: 'a', id }));
  const ofOthers = Array.from({ length: 100 }, (_, n) => ({ key: String(n), id: `effect ${n}` }));
  const begun: string[] = [];
  const found = orderAll([...ofOne, ...ofOthers], async ({ id }) => {
    begun.push(id);
    return id !== 'effect 7';
  });
  expect(begun).toEqual(['first', ...ofOthers.slice(0, 63).map(({ id }) => id)]);
  expect(await found).toBe(101);
});
