import type { Database } from '../src/index.js';

export const SCHEMA = `CREATE TABLE artists (id INTEGER PRIMARY KEY, name TEXT);
  INSERT INTO artists VALUES (1, 'Alice'), (2, 'Bob'), (3, 'Charlie')`;

/** Uses all of `sql` that Flotilla has in common with Durable Objects. Its text also runs in workerd. */
export function useCursors(sql: Database['sql']): Record<string, unknown> {
  const all = () => sql.exec('SELECT * FROM artists ORDER BY id');
  const throws = (work: () => unknown): boolean => {
    try {
      work();
      return false;
    } catch {
      return true;
    }
  };
  const [shared, left, twice] = [all(), all(), all()];
  for (const { id } of left) if (id === 1) break;
  const size = sql.databaseSize;
  return {
    iterated: Array.from(all()),
    raw: [...all().raw()],
    shared: [shared.raw().next(), shared.next(), shared.raw().toArray(), shared.next().done, shared.toArray()],
    afterBreak: left.toArray(),
    twice: [twice.toArray().length, twice.toArray().length],
    one: sql.exec('SELECT name FROM artists WHERE id = ?', 2).one(),
    notOne: [throws(() => all().one()), throws(() => sql.exec('SELECT 1 WHERE 0').one())],
    columnNames: [
      sql.exec('SELECT id AS a, name, 1 AS a FROM artists WHERE 0').columnNames,
      sql.exec('DELETE FROM artists WHERE 0').columnNames,
      sql.exec('CREATE TABLE renamed (a, b)').columnNames,
      sql.exec('CREATE INDEX by_a ON renamed (a)').columnNames,
    ],
    namesBeforeChange: ((cursor) => [
      sql.exec('ALTER TABLE renamed RENAME a TO c').columnNames,
      cursor.columnNames,
      sql.exec('SELECT * FROM renamed').columnNames,
    ])(sql.exec('SELECT * FROM renamed')),
    sameNames: sql.exec('SELECT 1 AS a, 2 AS a').toArray(),
    several: sql.exec("INSERT INTO artists VALUES (4, 'a;b'); SELECT name FROM artists WHERE id = ?; ", 4).toArray(),
    trigger: sql
      .exec('CREATE TABLE log (id); CREATE TRIGGER t AFTER DELETE ON log BEGIN SELECT 1; SELECT 2; END; SELECT 7 AS n')
      .one(),
    earlyParameter: throws(() => sql.exec('SELECT ?; SELECT 1', 1)),
    wrongCount: [throws(() => sql.exec('SELECT ?, ?', 1)), throws(() => sql.exec('SELECT ?', 1, 2))],
    blob: [...new Float32Array(sql.exec<{ a: ArrayBuffer }>('SELECT ? AS a', Float32Array.of(1.5).buffer).one().a)],
    named: sql.exec('SELECT $1 AS a, ? AS b, :c AS c, $1 AS d, ?2 AS e', 'x', 'y', 'z').one(),
    namedWrite: sql.exec('UPDATE artists SET name = :name WHERE id = $1 RETURNING name', 'Al', 1).one(),
    rowsWritten: [
      sql.exec("UPDATE artists SET name = 'x' WHERE id > 2").rowsWritten,
      all().rowsWritten,
      sql.exec('UPDATE artists SET name = 1 WHERE id = 9').rowsWritten,
      sql.exec('DELETE FROM artists WHERE id = 4').rowsWritten,
    ],
    returning: ((cursor) => [cursor.toArray(), cursor.rowsWritten])(
      sql.exec("UPDATE artists SET name = 'y' WHERE id < 3 RETURNING id"),
    ),
    grows: [size > 0, (sql.exec('INSERT INTO log VALUES (zeroblob(100000))'), sql.databaseSize > size + 90_000)],
  };
}
