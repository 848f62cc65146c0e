import { callOf } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { QueryHistory } from './query-history.js';

test('a query counts as quick only on tenants of about the size on which it was', () => {
  const [queries, list] = [new QueryHistory(), callOf('list', [])];
  queries.note('a', list, 1_000, 2);
  expect([2_000, 2_001].map((pages) => queries.speedOf('b', list, pages))).toEqual(['quick', undefined]);
});

test('a slow call marks others of its query only until one of them is quick, and itself until it is', () => {
  const queries = new QueryHistory();
  const [bad, good] = [callOf('depth', [1]), callOf('depth', [2])];
  const speeds = () => [
    queries.speedOf('a', bad, 500),
    queries.speedOf('a', good, 500),
    queries.speedOf('b', bad, 500),
  ];
  queries.note('a', bad, 500, Infinity);
  expect(speeds()).toEqual(['unended', 'unended', undefined]);
  queries.note('a', good, 500, 1);
  expect(speeds()).toEqual(['unended', 'quick', 'quick']);
  queries.note('a', bad, 500, 300);
  expect([queries.speedOf('a', bad, 500), queries.wasUnended('a', bad)]).toEqual(['slow', false]);
});

test('the statements of a query that runs any SQL are told apart', () => {
  const queries = new QueryHistory();
  const read = (sql: string, id: number) => callOf('read', [{ sql, params: [id], method: 'all' }]);
  queries.note('a', read('select * from paths where id = ?', 1), 500, Infinity);
  expect(
    ['paths', 'folders'].map((table) => queries.wasUnended('a', read(`select * from ${table} where id = ?`, 2))),
  ).toEqual([true, false]);
});
