import { expect, test } from 'vitest';
import type { Database } from '../src/sqlite-api.js';
import { openReplica, type Run, type TestReplica } from './replicas.js';

const insert = (value: string) => (db: Database) => db.prepare('INSERT INTO t VALUES (?)').run(value);

/** Runs a command on the first replica, and applies it to all. */
function everywhere(replicas: readonly TestReplica[], sql: string): void {
  const { data, result } = replicas[0]!.propose((db) => db.exec(sql));
  expect(result).toEqual({ status: 'fulfilled', value: undefined });
  for (const { apply } of replicas) apply(data);
}

test('writes apply only to the state that they were computed from', async () => {
  const { propose, apply } = await openReplica('CREATE TABLE t (a)');
  expect([propose(insert('a')), propose(insert('b'))].map(({ data }) => apply(data))).toEqual([true, false]);
});

test.for([
  ['the count of rows', 'DELETE FROM t', 'UPDATE t SET a = 1'],
  ['the last bit of a number', 'UPDATE t SET a = 1.0000000000000002', 'INSERT INTO keyed SELECT a, 0 FROM t'],
  ['the type of a value', 'UPDATE t SET a = 1', 'UPDATE t SET a = a'],
  ['a row that a trigger writes', "UPDATE keyed SET b = 'other'", 'DELETE FROM t'],
  ['the rows of a new table', 'UPDATE t SET a = 2', 'CREATE TABLE u AS SELECT * FROM t'],
  [
    'a table that was altered',
    'UPDATE t SET a = 2',
    'ALTER TABLE t ADD b; ALTER TABLE t RENAME TO u; UPDATE u SET b = 1',
  ],
  ['a table that is missing', 'DROP TABLE keyed', 'DELETE FROM keyed'],
] as const)('a replica stops if it differs in %s', async ([, edit, sql]) => {
  const schema = `CREATE TABLE t (a); INSERT INTO t VALUES (1.0); CREATE TABLE keyed (a PRIMARY KEY, b) WITHOUT ROWID;
    INSERT INTO keyed VALUES (0, 'one'); CREATE TRIGGER gone AFTER DELETE ON t BEGIN UPDATE keyed SET b = b || '!'; END`;
  const [one, other] = [await openReplica(schema), await openReplica(schema)];
  await other.machine.checkpoint(Uint8Array.of(1));
  await other.reopen();
  other.edit(edit);
  const { data } = one.propose((db) => db.exec(sql));
  one.apply(data);
  expect(() => other.apply(data)).toThrow('StorageCorrupt');
});

test.for([
  'DROP INDEX by_name',
  "UPDATE sqlite_stat1 SET stat = '1000 1' WHERE tbl = 'sizes'",
  'DELETE FROM shirts WHERE id > 2; ANALYZE',
])('after %s, a replica plans as one that has restarted does', async (change) => {
  const replicas = [await openReplica(), await openReplica(), await openReplica()] as const;
  everywhere(
    replicas,
    `CREATE TABLE sizes (id INTEGER PRIMARY KEY, name); CREATE INDEX by_name ON sizes (name);
     CREATE TABLE shirts (id INTEGER PRIMARY KEY); CREATE TABLE t (a, b); INSERT INTO sizes (name) VALUES (1), (2), (3);
     INSERT INTO shirts SELECT NULL FROM sizes, sizes, sizes, sizes; ANALYZE`,
  );
  everywhere(replicas, change);
  await replicas[1].machine.checkpoint(Uint8Array.of(1));
  await replicas[1].reopen();
  everywhere(replicas, 'INSERT INTO t SELECT shirts.id, sizes.name FROM shirts, sizes');
  for (const { rows } of replicas) expect(rows()).toEqual(replicas[0].rows());
});

test('a database that is ahead of its checkpoint passes over the entries that it has', async () => {
  const { machine, propose, apply, reopen, rows } = await openReplica('CREATE TABLE t (a)');
  await machine.checkpoint(Uint8Array.of(7));
  const stale = propose(insert('stale')).data;
  const entries = [insert('a'), (db: Database) => db.exec('CREATE INDEX i ON t (a)'), insert('b')].map((run) => {
    const { data } = propose(run);
    apply(data);
    return data;
  });
  expect([await reopen(), rows()]).toEqual([Uint8Array.of(7), [{ a: 'a' }]]);
  apply(entries[0]!);
  await machine.checkpoint(Uint8Array.of(8));
  await reopen();
  expect([stale, ...entries.slice(1)].map(apply)).toEqual([false, true, true]);
  expect(rows()).toEqual([{ a: 'a' }, { a: 'b' }]);
});

test('before the upgrade, a member writes only what release 0.6 can apply', async () => {
  const { propose, apply, exec, migrate, upgrade, rows } = await openReplica('CREATE TABLE t (a)', { isLegacy: true });
  const { data } = propose((db) => db.exec('INSERT INTO t VALUES (random())'));
  expect([data[0], apply(data)]).toEqual([1, true]);
  const migrations = ['DELETE FROM t', 'PRAGMA foreign_keys = OFF'];
  expect(() => migrate(migrations)).toThrow('IncompatibleVersion');
  expect(() => exec('SAVEPOINT a')).toThrow('IncompatibleVersion');
  apply(upgrade());
  exec('SAVEPOINT a');
  expect([migrate(migrations).length, rows()]).toEqual([1, []]);
});

test('a full disk is not the result of a command, even of one that catches it, and no checkpoint follows', async () => {
  const { machine, propose, edit } = await openReplica('CREATE TABLE t (a)');
  edit('PRAGMA max_page_count = 10');
  const catching: Run = (db) => expect(() => insert('a'.repeat(100_000))(db)).toThrow('full');
  expect(() => propose(catching)).toThrow('StorageFailed');
  await expect(machine.checkpoint(Uint8Array.of(1))).rejects.toThrow('StorageFailed');
});

test('a snapshot, and a database that is opened again, are exactly at the last checkpoint', async () => {
  const [one, other] = [await openReplica("CREATE TABLE t (a); INSERT INTO t VALUES ('kept')"), await openReplica()];
  await one.machine.checkpoint(Uint8Array.of(7));
  const pinned = one.machine.snapshot();
  one.command(insert('later'));
  await other.machine.restore(pinned.read());
  expect(await one.reopen()).toEqual(Uint8Array.of(7));
  for (const { rows, machine } of [one, other])
    expect([rows(), machine.file.replica.version]).toEqual([[{ a: 'kept' }], 2]);
});

test('short commands that fill the cache with changed pages ask for a checkpoint', async () => {
  let requests = 0;
  const { machine, command } = await openReplica('CREATE TABLE t (a)', { onCheckpointDue: () => requests++ });
  await machine.checkpoint(Uint8Array.of(1));
  requests = 0;
  const addMegabytes = (count: number) =>
    command((db) => db.prepare('INSERT INTO t VALUES (zeroblob(?))').run(count * 1e6));
  addMegabytes(10);
  expect(requests).toBe(0);
  addMegabytes(10);
  expect(requests).toBe(1);
  await machine.checkpoint(Uint8Array.of(1));
  addMegabytes(1);
  expect(requests).toBe(1);
});
