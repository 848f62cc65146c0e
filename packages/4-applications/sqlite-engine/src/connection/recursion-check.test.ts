import { expect, test } from 'vitest';
import { IN_MEMORY, openNative } from './node-sqlite.js';
import { PlainConnection } from './plain-connection.js';
import { whileChecking } from './recursion-check.js';

/** In `circle`, the folders are their own ancestors. */
function folders(shape: 'tree' | 'circle', checksRecursion = true): PlainConnection {
  const connection = new PlainConnection(IN_MEMORY, openNative(IN_MEMORY));
  connection.checksRecursion = checksRecursion;
  connection.ownScript(`CREATE TABLE folders (id, parent); CREATE TABLE seen (id);
    INSERT INTO folders VALUES (1, ${shape === 'tree' ? 'NULL' : 3}), (2, 1), (3, 2)`);
  return connection;
}

test.for([
  'WITH RECURSIVE up(id) AS (SELECT 3 UNION ALL SELECT parent FROM folders JOIN up USING (id)) SELECT count(*) FROM up',
  'with "Up" as (select 3 as id union all select f.parent from folders f, up u where f.id = u.id or 0 -- x\n) select max(id) from up;',
  `WITH a AS (SELECT 3 AS id UNION SELECT 3), up(id, depth) AS NOT MATERIALIZED (SELECT id, 0 FROM a UNION
   SELECT (SELECT parent FROM folders WHERE folders.id = up.id), depth + 1 FROM up WHERE(id NOT NULL)ORDER BY 2 LIMIT -1) SELECT count(*) FROM up`,
  'SELECT (WITH up(id) AS (VALUES (3) UNION ALL SELECT parent FROM up JOIN folders USING (id)) SELECT count(*) FROM up) AS depth',
  'SELECT 1, EXISTS (WITH up(id) AS (SELECT 3 UNION ALL SELECT parent FROM up JOIN folders USING (id)) SELECT 1 FROM up WHERE id = 9)',
  'DELETE FROM seen WHERE 9 IN (WITH up(id) AS (SELECT 3 UNION ALL SELECT parent FROM up NATURAL JOIN folders) SELECT id FROM up) RETURNING id',
])('has its usual result, and can be stopped: %s', (sql) => {
  const rowsOf = (connection: PlainConnection): unknown[] => {
    connection.ownScript('INSERT INTO seen VALUES (1)');
    try {
      return [...connection.compile(sql).statement!.iterate()];
    } finally {
      connection.close();
    }
  };
  expect(rowsOf(folders('tree'))).toEqual(rowsOf(folders('tree', false)));
  let checks = 0;
  const check = (): void => {
    if (++checks === 3) throw new Error('stopped');
  };
  expect(() => whileChecking(check, () => rowsOf(folders('circle')))).toThrow();
  expect(checks).toBe(3);
});

test('the names of columns, the schema and the refusal of a second statement stay as they are', () => {
  const connection = folders('tree');
  const depth = '(WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3) SELECT count(*) FROM n)';
  expect(connection.compile(`SELECT ${depth}`).statement!.get()).toEqual({ [depth]: 3 });
  connection.compile(`CREATE VIEW v AS SELECT ${depth} AS a`).statement!.run();
  expect(connection.own("SELECT 1 FROM sqlite_schema WHERE sql LIKE '%flotilla%'")).toEqual([]);
  expect(() => connection.compile(`SELECT ${depth} AS a; SELECT 2`)).toThrow(
    expect.objectContaining({ code: 'InvalidArgument' }),
  );
  connection.close();
});
