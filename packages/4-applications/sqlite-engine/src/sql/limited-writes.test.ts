import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { limitRefusal } from './limited-writes.js';

const SYNTAX = new Error('near "LIMIT": syntax error');
const adviceFor = (sql: string): string | undefined => limitRefusal(sql, SYNTAX)?.message.split('in a subquery: ')[1];

test.each([
  ['DELETE FROM t LIMIT 1;', 'DELETE FROM t WHERE rowid IN (SELECT rowid FROM t LIMIT 1)'],
  [
    'delete from "a b" where "a b"."n" < ? returning * order by n limit ? -- few',
    'delete from "a b" WHERE rowid IN (SELECT rowid FROM "a b" where "a b"."n" < ? order by n limit ?) returning *',
  ],
  [
    'UPDATE OR IGNORE t AS x SET a = (SELECT 1 FROM u LIMIT 1) WHERE b IS DISTINCT FROM 2 LIMIT 5 OFFSET 1',
    'UPDATE OR IGNORE t AS x SET a = (SELECT 1 FROM u LIMIT 1) WHERE rowid IN (SELECT rowid FROM t AS x WHERE b IS DISTINCT FROM 2 LIMIT 5 OFFSET 1)',
  ],
  [
    'WITH w AS (SELECT 1) DELETE FROM t WHERE a IN w LIMIT 1',
    'WITH w AS (SELECT 1) DELETE FROM t WHERE rowid IN (SELECT rowid FROM t WHERE a IN w LIMIT 1)',
  ],
  ['UPDATE t SET a = u.a FROM u LIMIT 1', 'WHERE rowid IN (SELECT rowid FROM … WHERE … ORDER BY … LIMIT …)'],
  ['SELECT * FROM t LIMIT LIMIT', undefined],
  ['DELETE FROM t WHERE a IN (SELECT LIMIT)', undefined],
])('the advice for %s', (sql, advice) => {
  expect(adviceFor(sql)).toBe(advice);
});

test('no sequence of words makes it throw, and other errors stay as they are', async () => {
  const word = fc.constantFrom(..."delete update from or set t where order limit returning ( ) ; ' --".split(' '));
  await fc.assert(
    fc.property(fc.array(word), (words) => {
      expect(limitRefusal(words.join(' '), SYNTAX)?.code ?? 'InvalidArgument').toBe('InvalidArgument');
      expect(limitRefusal(words.join(' '), new Error('no such table: t'))).toBeUndefined();
    }),
  );
});

test('the advice says so if it changes the order of the parameters', () => {
  const mentionsOrder = (sql: string) => limitRefusal(sql, SYNTAX)?.message.includes('come last');
  expect(mentionsOrder('UPDATE t SET a = ? RETURNING a + ? LIMIT ?')).toBe(true);
  expect(mentionsOrder('UPDATE t SET a = ? RETURNING a LIMIT ?')).toBe(false);
});
