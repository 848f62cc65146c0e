import { callOf } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { StuckCalls } from './stuck-calls.js';

test('stuck calls close a statement for their arguments, then for their tenant, then for all, until they end', () => {
  const stuck = new StuckCalls();
  let isRunning = true;
  const read = (id: number, sql = 'SELECT * FROM paths WHERE id = ?') => callOf('read', [sql, id]);
  const stick = (key: string, id: number) => stuck.note(key, read(id), () => isRunning);
  const refusals = () =>
    [
      stuck.refusalOf('a', read(1)),
      stuck.refusalOf('a', read(9)),
      stuck.refusalOf('z', read(9)),
      stuck.refusalOf('a', read(1, 'SELECT ?')),
    ].map(Boolean);
  stick('a', 1);
  expect(stuck.refusalOf('a', read(1))).toMatchObject({ code: 'LimitExceeded', outcome: 'definite' });
  expect(refusals()).toEqual([true, false, false, false]);
  stick('a', 2);
  expect(refusals()).toEqual([true, true, false, false]);
  stick('b', 1);
  stick('c', 1);
  expect(refusals()).toEqual([true, true, true, false]);
  isRunning = false;
  expect([refusals(), stuck.keys]).toEqual([[false, false, false, false], []]);
});
