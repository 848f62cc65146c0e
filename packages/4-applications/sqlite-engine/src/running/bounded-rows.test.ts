import { expect, onTestFinished, test, vi } from 'vitest';
import { configure, IN_MEMORY, openNative } from '../connection/node-sqlite.js';
import { PlainConnection } from '../connection/plain-connection.js';
import type { SqlValue } from '../database-api.js';
import { DEFAULT_NAME_RULES } from '../sql/parameters.js';
import { boundedRows } from './bounded-rows.js';
import { FEW_ROWS, limitedForm } from './few-rows.js';

const IS_DENO = 'Deno' in globalThis;
const OBJECTS = { ...DEFAULT_NAME_RULES, readBigInts: false, returnArrays: false };
const ARRAYS = { ...DEFAULT_NAME_RULES, readBigInts: true, returnArrays: true };

function open() {
  const connection = new PlainConnection(IN_MEMORY, openNative(IN_MEMORY));
  onTestFinished(() => connection.close());
  connection.ownScript(`CREATE TABLE t (id INTEGER PRIMARY KEY, price REAL, name TEXT COLLATE NOCASE, data);
    WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 1500)
    INSERT INTO t SELECT i, i % 7, char(65 + i * 7 % 50), iif(i % 2, x'00ff', NULL) FROM n;
    CREATE VIRTUAL TABLE words USING fts5 (text); INSERT INTO words VALUES ('a b'), ('a a c')`);
  const read = (sql: string, values: SqlValue[] = [], options = OBJECTS) => {
    const compiled = connection.compile(sql);
    configure(compiled.statement!, options, options);
    return boundedRows(connection, compiled, values, options);
  };
  return { connection, read };
}

test.each<[string, ...SqlValue[]]>([
  ['SELECT * FROM t WHERE id < ? ORDER BY name DESC, id;', 60],
  ['SELECT * FROM t ORDER BY price, id DESC'],
  ['SELECT id FROM t WHERE id <= ?', FEW_ROWS + 1],
  ['SELECT a.id, b.id, a.price + 1, 1 AS "x""y" FROM t a JOIN t b ON b.id = a.id + 1 LIMIT ? OFFSET ? -- end', 3, 2],
  ['SELECT price, count(*) AS c0, max(name) FROM t GROUP BY 1 ORDER BY 2, 1 DESC'],
  ['WITH few AS (SELECT id FROM t LIMIT 4) SELECT id, sum(id) OVER (ORDER BY id DESC) FROM few /* open'],
  ['SELECT price FROM t WHERE id = 1 UNION ALL SELECT id FROM t WHERE id = 2'],
  ["SELECT highlight(words, 0, '[', ']'), bm25(words) FROM words('a') ORDER BY rank"],
  ["SELECT id, printf('%.*c', id * 200000, 'x') FROM t WHERE id < 3"],
  ['WITH one AS (SELECT 1) UPDATE t SET price = 2 WHERE id = 1 RETURNING id'],
  ['PRAGMA table_info(t)'],
])('the rows are those of a plain statement: %s', (sql, ...values) => {
  const { connection, read } = open();
  for (const options of [OBJECTS, ARRAYS, OBJECTS])
    expect(read(sql, values, options)).toEqual(
      configure(connection.native.prepare(sql), options, options).all(...values),
    );
});

test('rows that would fill the heap are refused, also if they are few', () => {
  expect(() => open().read('SELECT zeroblob(1000000) FROM t LIMIT 300')).toThrow(
    expect.objectContaining({ code: 'LimitExceeded' }),
  );
});

test("a statement's own overflow is an error", () => {
  expect(() => open().read('SELECT abs(-9223372036854775807 - id) FROM t')).toThrow(
    expect.objectContaining({ errcode: 1 }),
  );
});

test('the limited form of a query ends early, and measures the very values that it returns', () => {
  const { native } = open().connection;
  const limited = (sql: string) => limitedForm(native, native.prepare(sql), 10)!;
  expect(limited('SELECT 1 FROM t a, t b, t c;').all()).toHaveLength(FEW_ROWS);
  expect(() => limited('SELECT zeroblob(6), NULL, zeroblob(5)').all()).toThrow();
  let calls = 0;
  native.function('counted', {}, () => ++calls);
  expect(limited('SELECT counted() AS n FROM t WHERE id < 3').all()).toEqual([{ n: 1 }, { n: 2 }]);
});

if (IS_DENO)
  test('on Deno, only large results need an iterator, and a statement serves a limited number', () => {
    const { connection, read } = open();
    const sql = 'SELECT id FROM t WHERE id <= ?';
    const iterate = vi.spyOn(connection.compile(sql).statement!, 'iterate');
    const iterationsAfter = (rows: number) => (read(sql, [rows]), iterate.mock.calls.length);
    expect([2, 1_200, 2, 2].map(iterationsAfter)).toEqual([0, 1, 2, 2]);

    const write = 'UPDATE t SET price = 1 WHERE id = 1 RETURNING id';
    const first = connection.compile(write);
    for (let count = 0; count < 200; count++) read(write);
    expect(connection.compile(write)).not.toBe(first);
  });
