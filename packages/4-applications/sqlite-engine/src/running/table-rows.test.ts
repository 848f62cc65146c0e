import { expect, onTestFinished, test } from 'vitest';
import { IN_MEMORY, openNative } from '../connection/node-sqlite.js';
import { readRows } from './table-rows.js';

function pageOf(sql: string, question: object = {}) {
  const native = openNative(IN_MEMORY);
  onTestFinished(() => native.close());
  native.exec(sql);
  const prepare = (text: string, options?: { returnArrays?: boolean }) => {
    const statement = native.prepare(text);
    statement.setReturnArrays(options?.returnArrays === true);
    return statement;
  };
  return readRows({ prepare } as never, { offset: 0, limit: 2, ...question });
}

test('cells are text: integers keep their digits, blobs are literals, and long values are cut', () => {
  const { columns, rows } = pageOf(`
    CREATE TABLE "a ""b" (n, "x, y", g AS (n IS NULL));
    INSERT INTO "a ""b" VALUES (9007199254740993, x'00ff'), (NULL, printf('%.300c', 'é'))`);
  expect(columns).toEqual(['n', 'x, y', 'g']);
  expect(rows).toEqual([
    ['9007199254740993', "X'00FF'", '0'],
    [null, `${'é'.repeat(200)}…`, '1'],
  ]);
});

test('an empty blob, an empty text and NULL are told apart', () => {
  const { rows } = pageOf("CREATE TABLE t (a, b, c); INSERT INTO t VALUES (x'', '', NULL)");
  expect(rows).toEqual([["X''", '', null]]);
});

test('pages follow each other, also in a table without row ids', () => {
  const sql = 'CREATE TABLE t (k PRIMARY KEY) WITHOUT ROWID; INSERT INTO t VALUES (1), (2), (3)';
  expect(pageOf(sql)).toMatchObject({ rows: [['1'], ['2']], hasMore: true });
  expect(pageOf(sql, { offset: 2 })).toMatchObject({ rows: [['3']], hasMore: false });
});

test('only tables can be read, and the inner ones of a full-text index are left out', () => {
  const sql = 'CREATE VIRTUAL TABLE words USING fts5(text); CREATE VIEW v AS SELECT 1';
  expect(pageOf(sql)).toMatchObject({ tables: ['words'], columns: ['text'] });
  for (const table of ['v', 'words; DROP TABLE words'])
    expect(() => pageOf(sql, { table })).toThrow(expect.objectContaining({ code: 'InvalidArgument' }));
  expect(pageOf('')).toMatchObject({ table: null, rows: [] });
});
