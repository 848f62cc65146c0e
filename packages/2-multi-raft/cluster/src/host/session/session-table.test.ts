import { expect, test } from 'vitest';
import { DEFAULT_SESSION_LIMITS, SessionTable } from './session-table.js';

test('extracted sessions leave the table in the order of their use', () => {
  const table = new SessionTable(DEFAULT_SESSION_LIMITS);
  const client = new Uint8Array(16);
  for (const vshard of [1, 2, 3]) table.open(client, vshard, 1_000);
  table.use(client, 1);
  expect(table.extract(new Set([1, 3])).map(({ vshard }) => vshard)).toEqual([3, 1]);
  expect([...table.all()].map(({ vshard }) => vshard)).toEqual([2]);
  expect(table.size).toBe(1);
});
