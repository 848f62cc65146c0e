import { expect, test } from 'vitest';
import { openReplica } from '../../../test/replicas.js';
import { decodeEntry } from '../replica/entry.js';

const SCHEMA = `CREATE TABLE t (id INTEGER PRIMARY KEY, price REAL UNIQUE, name TEXT, picture); CREATE TABLE audit (id, twice AS (2 * id) STORED);
  CREATE TRIGGER noted AFTER UPDATE ON t BEGIN INSERT INTO audit VALUES (new.id); END`;
const LARGE = `WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 20000)
    INSERT INTO t SELECT i, i, 'é' || i, iif(i % 2, NULL, zeroblob(i % 5)) FROM n;
  UPDATE t SET name = name || '!';
  UPDATE OR FAIL t SET price = iif(id < 19000, -price, -1)`;

test('the digests of large statements are those that release 0.7 computes', async () => {
  const { propose, apply } = await openReplica(SCHEMA);
  const { data } = propose((db) => {
    expect(() => db.exec(LARGE)).toThrow('UNIQUE');
    db.exec('CREATE TABLE u AS SELECT * FROM t; DELETE FROM t');
  });
  const { change } = decodeEntry(data);
  expect(change.kind === 'commands' && change.commands[0]?.writes.map(({ digest }) => digest)).toMatchInlineSnapshot(`
    [
      4150203397,
      1217115309,
      1688088995,
      1928673844,
      385161667,
    ]
  `);
  expect(apply(data)).toBe(true);
});

test('the digests of large statements that fail and are undone are those of release 0.7 too', async () => {
  const { exec, propose } = await openReplica(SCHEMA);
  exec(LARGE.split(';', 1)[0]!);
  const { data } = propose((db) => {
    for (const id of [6_300, 6_500, 19_000])
      expect(() => db.exec(`UPDATE t SET price = iif(id < ${id}, -price, -1) WHERE id > 0 AND +id`)).toThrow('UNIQUE');
  });
  const { change } = decodeEntry(data);
  expect(change.kind === 'commands' && change.commands[0]?.writes.map(({ digest }) => digest)).toMatchInlineSnapshot(`
    [
      3366690079,
      262694869,
      2410597265,
    ]
  `);
});

test('a large statement that is undone leaves no rows for the digest of the next', async () => {
  const [one, other] = [await openReplica(SCHEMA), await openReplica(SCHEMA)];
  expect(() => one.exec(LARGE.replace('OR FAIL', ''))).toThrow('UNIQUE');
  const { data } = one.propose((db) => db.exec("INSERT INTO t (name) VALUES ('a')"));
  expect([one.apply(data), other.apply(data)]).toEqual([true, true]);
});

test('the spools do not show in the counters', async () => {
  const { exec, rows } = await openReplica(SCHEMA);
  exec(`${LARGE.split(';', 1)[0]}; UPDATE t SET name = changes() || ' ' || last_insert_rowid();
    UPDATE t SET picture = changes() || ' ' || last_insert_rowid()`);
  expect(rows('SELECT DISTINCT name, picture FROM t')).toEqual([{ name: '20000 20000', picture: '20000 20000' }]);
});
