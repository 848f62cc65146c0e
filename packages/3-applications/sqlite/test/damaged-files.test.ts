import { createReadStream, globSync, mkdirSync, readFileSync, statfsSync, truncateSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { NativeDatabase } from '@flotilla/sqlite-engine/internal';
import { expect, test } from 'vitest';
import { checkFile } from '../src/deprecated-single-database/files/file-worker.js';
import { INVOICES, zeroPage } from './damage.js';
import { openReplica, type TestReplica } from './replicas.js';

const RECORD = Uint8Array.of(1);

async function openDamaged(text = 'invoice 1000.', onDamage?: () => void): Promise<TestReplica> {
  const replica = await openReplica(INVOICES, onDamage && { onDamage });
  await replica.machine.checkpoint(RECORD);
  await replica.machine.close();
  zeroPage(replica.machine.file.path, text);
  await replica.reopen().catch(() => undefined);
  return replica;
}

async function rebuild(target: TestReplica, source: TestReplica): Promise<void> {
  await source.machine.checkpoint(RECORD);
  await target.machine.restore(source.machine.snapshot().read());
}

function renamed(name: string, other: string): string {
  return `PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = replace(sql, '${name}', '${other}')`;
}

const keptBy = ({ machine }: TestReplica): string[] =>
  globSync(join(machine.notes.folder, 'replaced/*.sqlite')).toSorted();

test('a file that a query finds damaged counts as damaged until it is replaced', async () => {
  const replica = await openDamaged();
  expect(() => replica.rows('SELECT * FROM invoices')).toThrow('StorageCorrupt');
  await replica.reopen();
  expect(replica.machine.isDamaged).toBe(true);
  await rebuild(replica, await openReplica(INVOICES));
  expect([replica.machine.isDamaged, replica.rows('SELECT * FROM invoices').length]).toEqual([false, 2000]);
});

test('a damaged file gives neither a snapshot nor a copy, and that is reported once', async () => {
  let stops = 0;
  const { machine } = await openDamaged('invoice 1000.', () => stops++);
  await expect(machine.snapshot().read()[Symbol.asyncIterator]().next()).rejects.toThrow('StorageCorrupt');
  const copy = join(machine.notes.folder, 'copy');
  await expect(machine.copyTo(copy)).rejects.toThrow('StorageCorrupt');
  expect([stops, globSync(`${copy}*`)]).toEqual([1, []]);
});

test('a damaged file neither replaces a database nor founds one', async () => {
  const [{ machine }, good] = [await openDamaged(), await openReplica('CREATE TABLE t AS SELECT 1 AS a')];
  await machine.close();
  await expect(good.machine.restore(createReadStream(machine.file.path))).rejects.toThrow('StorageCorrupt');
  expect([good.rows(), good.machine.isDamaged]).toEqual([[{ a: 1 }], false]);
  await expect(openReplica(undefined, { startFrom: machine.file.path })).rejects.toThrow('InvalidConfig');
});

test.for([
  [
    'a row that breaks a CHECK',
    'CREATE TABLE u (a CHECK (a > 0)); PRAGMA ignore_check_constraints = ON; INSERT INTO u VALUES (-1)',
  ],
  [
    'a column that cannot be computed',
    "CREATE TABLE u AS SELECT '' AS a; ALTER TABLE u ADD b AS (json_extract(a, '$.b'))",
  ],
  [
    'a function that is missing',
    `CREATE TABLE u (a, b AS (abs(a)) NOT NULL); INSERT INTO u VALUES (1); ${renamed('abs', 'missing')}`,
  ],
  ['a collation that is missing', `CREATE TABLE u (a COLLATE NOCASE UNIQUE); ${renamed('NOCASE', 'LOCALIZED')}`],
  [
    'pages that no table uses',
    "CREATE TABLE u (a); PRAGMA writable_schema = ON; DELETE FROM sqlite_schema WHERE name = 'u'",
  ],
  [
    'a float whose words another SQLite has indexed',
    "CREATE VIRTUAL TABLE words USING fts5(a); INSERT INTO words VALUES ('0.3'); UPDATE words_content SET c0 = 0.1 + 0.2",
  ],
  [
    'an index of FTS4 with many columns, beside another finding',
    `CREATE VIRTUAL TABLE words USING fts4(a, b, c); INSERT INTO words VALUES ('one', 'two', 'three');
     CREATE TABLE u (a); PRAGMA writable_schema = ON; DELETE FROM sqlite_schema WHERE name = 'u'`,
  ],
  [
    'an index that is out of step',
    `CREATE TABLE u (a); CREATE VIRTUAL TABLE words USING fts5(a, content = u); INSERT INTO words VALUES ('one'), ('two');
     INSERT INTO words (words, rowid, a) VALUES ('delete', 1, 'other')`,
  ],
] as const)('%s is not damage, and hides none', async ([, sql]) => {
  const path = join((await openReplica()).machine.notes.folder, 'first.sqlite');
  const database = new DatabaseSync(path) as NativeDatabase;
  database.enableDefensive?.(false);
  database.exec(`${INVOICES}; ${sql}`);
  database.close();
  await checkFile(path);
  zeroPage(path, 'invoice 1000.');
  await expect(checkFile(path)).rejects.toThrow('StorageCorrupt');
});

test('a full-text index with its own content is damaged if it cannot be read', async () => {
  const replica = await openReplica(
    "CREATE VIRTUAL TABLE words USING fts5(a); INSERT INTO words VALUES ('one'), ('two')",
  );
  replica.machine.file.replica.database.connection.setWritableSchema(true);
  replica.edit("UPDATE words_data SET block = x'ffffffffffffffffffff' WHERE id > 10");
  await replica.machine.checkpoint(RECORD);
  await replica.reopen();
  await expect(checkFile(replica.machine.file.path)).rejects.toThrow('StorageCorrupt');
  expect(() => replica.rows("SELECT * FROM words('one')")).toThrow('StorageCorrupt');
});

const WORDS = "INSERT INTO s VALUES ('one'), ('two')";
const MATCH = "SELECT * FROM s WHERE s MATCH 'one'";
const UNREADABLE = "UPDATE s_data SET block = x'ffffffffffffffffffff' WHERE id > 10";

/** Resolves to whether the damage was reported, after a query has met it. */
async function meetsDamage(replica: TestReplica, edit: string, query: string): Promise<boolean> {
  replica.machine.file.replica.database.connection.setWritableSchema(true);
  replica.edit(edit);
  await replica.machine.checkpoint(RECORD);
  await replica.reopen();
  expect(() => replica.rows(query)).toThrow(expect.objectContaining({ code: 'ERR_SQLITE_ERROR' }));
  // That waits for the check.
  await replica.reopen();
  return replica.machine.isDamaged;
}

test.for([
  [
    'an R-tree',
    'rtree(id, a, b); INSERT INTO s VALUES (1, 1, 2)',
    "UPDATE s_node SET data = unhex('0000ffff' || substr(hex(data), 9))",
    'SELECT * FROM s WHERE a > 0',
  ],
  ['the root of an R-tree', 'rtree(id, a, b)', "UPDATE s_node SET data = x'00'", 'SELECT * FROM s'],
  ['the settings of an index', `fts5(a); ${WORDS}`, "UPDATE s_config SET k = 'other'", MATCH],
  ['an index without content', `fts5(a, content = ''); ${WORDS}`, UNREADABLE, MATCH],
] as const)(
  'damage that a query meets in %s is reported, and the file is not trusted',
  async ([, table, edit, query]) => {
    let reports = 0;
    const replica = await openReplica(`CREATE VIRTUAL TABLE s USING ${table}`, { onDamage: () => reports++ });
    expect([await meetsDamage(replica, edit, query), reports]).toEqual([true, 1]);
    await expect(checkFile(replica.machine.file.path)).rejects.toThrow('StorageCorrupt');
  },
);

test('damage that a query meets in an index of FTS4 is reported', async () => {
  const replica = await openReplica(`CREATE VIRTUAL TABLE s USING fts4(a); ${WORDS}`);
  expect(await meetsDamage(replica, "UPDATE s_segdir SET root = x'00ffffffffff'", MATCH)).toBe(true);
});

test('an index that lacks its own content counts as damaged, unless the new copy lacks it too', async () => {
  const script = `CREATE VIRTUAL TABLE s USING fts5(a); ${WORDS}`;
  const replica = await openReplica(script);
  expect(await meetsDamage(replica, 'DELETE FROM s_content', MATCH)).toBe(true);
  await rebuild(replica, await openReplica(script));
  expect(await meetsDamage(replica, 'DELETE FROM s_content', MATCH)).toBe(false);
});

test('an index that the program has let differ from its content only fails its queries', async () => {
  const script = `CREATE TABLE u (a); INSERT INTO u VALUES ('one'); CREATE VIRTUAL TABLE s USING fts5(a, content = u); ${WORDS}`;
  expect(await meetsDamage(await openReplica(script), 'DELETE FROM u', MATCH)).toBe(false);
});

test('the last two files that were replaced are kept, also one that cannot be opened', async () => {
  const [replica, source] = [
    await openDamaged('SQLite format 3'),
    await openReplica('CREATE TABLE t AS SELECT 1 AS a'),
  ];
  const unreadable = readFileSync(replica.machine.file.path);
  replica.machine.expectsCopy = true;
  await replica.reopen();
  await rebuild(replica, source);
  expect(readFileSync(keptBy(replica)[0]!).equals(unreadable)).toBe(true);
  for (const value of [2, 3]) {
    source.exec(`UPDATE t SET a = ${value}`);
    await rebuild(replica, source);
  }
  await replica.machine.checkpoint(RECORD);
  const rowsIn = (path: string): unknown => {
    using database = new DatabaseSync(path) as DatabaseSync & Disposable;
    return database.prepare('SELECT * FROM t').get();
  };
  expect(keptBy(replica).map(rowsIn)).toEqual([{ a: 1 }, { a: 2 }]);
});

test("a kept file goes when it takes the room of the next rebuild, and an operator's file stays", async () => {
  const replica = await openReplica();
  const folder = join(replica.machine.notes.folder, 'replaced');
  const [large, small, foreign] = [
    '1-2026-01-01T00-00-00Z.sqlite',
    '2-2026-01-01T00-00-00Z.sqlite',
    'mine.sqlite',
  ] as const;
  mkdirSync(folder);
  for (const name of [large, small, foreign]) writeFileSync(join(folder, name), '');
  const { bavail, bsize } = statfsSync(folder);
  // It has only holes.
  truncateSync(join(folder, large), Math.min(bavail * bsize, 2 ** 43));
  await replica.machine.checkpoint(RECORD);
  expect(keptBy(replica).map((path) => basename(path))).toEqual([small, foreign]);
});

test.for(['version = 9', 'version = 1, committed = 1', "runtimes = x'09'"])(
  'a replica whose own row has %s is damaged, and does not pass over the log',
  async (change) => {
    const [author, replica] = [await openReplica(INVOICES), await openReplica(INVOICES)];
    const registration = author.register(new Map());
    for (const { apply } of [author, replica]) apply(registration);
    await replica.machine.checkpoint(RECORD);
    replica.edit(`UPDATE flotilla_state SET ${change}; DELETE FROM invoices`);
    const { data } = author.propose((db) => db.exec('DELETE FROM invoices'));
    await expect(replica.reopen().then(() => replica.apply(data))).rejects.toThrow('StorageCorrupt');
    expect(replica.machine.isDamaged).toBe(true);
  },
);
