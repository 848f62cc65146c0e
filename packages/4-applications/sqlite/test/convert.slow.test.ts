// The folders are those of release 0.11 that testdata/write-single-databases.mjs describes.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { temporaryFolder } from '@flotilla/fleet';
import { quoted } from '@flotilla/sqlite-engine/internal';
import { nodeFiles, openNodeStorage } from '@flotilla/storage-node';
import { expect, onTestFinished, test, vi } from 'vitest';
import { convertSingleDatabase } from '../src/internal.js';

const ARCHIVE = join(import.meta.dirname, 'testdata/single-databases.tar.gz');
const FILES = 'machines/group-1';
const PAGE_BYTES = 4_096;

async function unpack(...names: string[]) {
  const folder = await temporaryFolder();
  onTestFinished(() => folder[Symbol.asyncDispose]());
  execFileSync('tar', ['-xzf', ARCHIVE, '-C', folder.path, ...names.map((name) => `./${name}`)]);
  const at = (name: string): string => join(folder.path, name);
  const to = at('converted.sqlite');
  const convert = (sources: readonly string[], options = {}) =>
    convertSingleDatabase(sources.map(at), { to, ...options });
  const expectRefusal = async (sources: readonly string[], code: string, options = {}): Promise<void> => {
    const before = readdirSync(folder.path);
    await expect(convert(sources, options)).rejects.toMatchObject({ code });
    expect(readdirSync(folder.path)).toEqual(before);
  };
  return { at, to, convert, expectRefusal };
}

const foldersOf = (ids: readonly number[]): string[] => ids.map((id) => `changed/${id}`);

function rowsIn(path: string, sql: string): unknown[][] {
  using database = new DatabaseSync(path, { readBigInts: true, returnArrays: true });
  return database.prepare(sql).all() as unknown as unknown[][];
}

/** Without the inner tables of indexes and the statistics, which differ between builds of SQLite. */
function dumpOf(path: string): unknown[] {
  const sql = "SELECT name FROM pragma_table_list WHERE type IN ('table', 'virtual') AND name NOT GLOB 'sqlite_s[ct]*'";
  const tables = rowsIn(path, `${sql} AND schema = 'main' ORDER BY name`).flat() as string[];
  const schema = rowsIn(path, 'SELECT sql FROM sqlite_schema ORDER BY name');
  return [schema, tables.map((name) => [name, rowsIn(path, `SELECT * FROM ${quoted(name)}`)])];
}

test.for(['kept', 'lost'])('migrations and random commands are replayed exactly, with the WAL %s', async (wal) => {
  const { at, to, convert } = await unpack('whole', 'whole.sqlite');
  if (wal === 'lost') rmSync(at(`whole/${FILES}/data.sqlite-wal`));
  expect(await convert(['whole'])).toMatchObject({ source: at('whole'), warnings: [] });
  expect(dumpOf(to)).toEqual(dumpOf(at('whole.sqlite')));
});

test.for([[[5, 3]], [[4, 5]], [[1, 2, 5, 4]]])(
  'after changes of members, a majority of the last voters has all rows: %j',
  async ([ids]) => {
    const { to, convert } = await unpack(...foldersOf(ids!));
    expect(await convert(foldersOf(ids!))).toMatchObject({ warnings: [] });
    expect(rowsIn(to, 'SELECT * FROM t')).toHaveLength(80);
  },
);

test.for([[[3]], [[1, 2]], [[1, 2, 3]]])('former voters do not count towards the majority: %j', async ([ids]) => {
  const { expectRefusal } = await unpack(...foldersOf(ids!));
  await expectRefusal(foldersOf(ids!), 'QuorumLost');
});

test('one folder is taken on request, with the snapshot that its file lacks, and with a warning', async () => {
  const { to, convert } = await unpack('changed/5');
  expect((await convert(['changed/5'], { withoutMajority: true })).warnings).toHaveLength(1);
  expect(rowsIn(to, 'SELECT * FROM t')).toHaveLength(60);
});

test('folders of different clusters, the same member twice, and other paths are refused', async () => {
  const { at, expectRefusal } = await unpack('whole', 'whole.sqlite', 'changed/3');
  await expectRefusal(['whole', 'changed/3'], 'WrongCluster', { withoutMajority: true });
  for (const sources of [
    ['changed/3', 'changed/3'],
    ['changed'],
    ['missing'],
    ['whole', 'whole.sqlite'],
    [`whole/${FILES}/data.sqlite`],
    [],
  ])
    await expectRefusal(sources, 'InvalidArgument');
  for (const to of ['whole.sqlite', 'whole/new.sqlite'])
    await expectRefusal(['whole'], 'InvalidArgument', { to: at(to) });
  await expectRefusal(['whole'], 'StorageFailed', { to: at('missing/new.sqlite') });
});

test('the folder of a running member is refused', async () => {
  const { at, expectRefusal } = await unpack('whole');
  await using _lock = await nodeFiles(at('whole')).lock('.');
  await expectRefusal(['whole'], 'StorageLocked');
  rmSync(at('whole/lock.owner'));
  await expectRefusal(['whole'], 'StorageLocked');
});

test.for(['disputed', 'outvoted'])('a copy that is %s is refused until an operator has chosen it', async (note) => {
  const { at, convert, expectRefusal } = await unpack('whole');
  writeFileSync(at(`whole/${FILES}/${note}-7`), '');
  await expectRefusal(['whole'], 'StorageCorrupt');
  writeFileSync(at(`whole/${FILES}/keep-copy-7`), '');
  await convert(['whole']);
});

test.for<[string, (folder: string) => void]>([
  ['has no log', (folder) => rmSync(join(folder, 'log-0'), { recursive: true })],
  ['has no database', (folder) => rmSync(join(folder, FILES, 'data.sqlite'))],
  [
    "has another member's database",
    (folder) => cpSync(join(folder, '../4', FILES), join(folder, FILES), { recursive: true }),
  ],
])('a member that %s is refused', async ([, damage]) => {
  const { at, expectRefusal } = await unpack('changed/3', 'changed/4');
  damage(at('changed/3'));
  await expectRefusal(['changed/3'], 'StorageCorrupt', { withoutMajority: true });
});

test('a copy that is damaged, cut off or empty is refused', async () => {
  const { at, expectRefusal } = await unpack('whole.sqlite');
  const file = readFileSync(at('whole.sqlite'));
  const zeroed = Buffer.from(file).fill(0, 2 * PAGE_BYTES, 3 * PAGE_BYTES);
  for (const content of [zeroed, file.subarray(0, 2 * PAGE_BYTES), 'some text', '']) {
    writeFileSync(at('whole.sqlite'), content);
    await expectRefusal(['whole.sqlite'], 'StorageCorrupt');
  }
});

test('a folder that has nothing but the database is refused', async () => {
  const { at, expectRefusal } = await unpack('whole');
  cpSync(at(`whole/${FILES}`), at(`bare/${FILES}`), { recursive: true });
  await expectRefusal(['bare'], 'InvalidArgument');
});

test('the file is synced before it gets its name, and its folder afterwards', async () => {
  const { at, to, convert } = await unpack('whole.sqlite');
  await using handle = await open(at('whole.sqlite'));
  const hadName: boolean[] = [];
  using _sync = vi
    .spyOn(Object.getPrototypeOf(handle) as FileHandle, 'sync')
    .mockImplementation(async () => void hadName.push(existsSync(to)));
  await convert(['whole.sqlite']);
  expect(hadName).toEqual([false, true]);
});

test('an aborted conversion leaves nothing', async () => {
  const { to, convert } = await unpack('whole.sqlite');
  await expect(convert(['whole.sqlite'], { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'Aborted' });
  expect(existsSync(to)).toBe(false);
});

test('a folder is known by its own table, also among many, and not by the name of its file', async () => {
  const { at } = await unpack('whole');
  for (const name of readdirSync(at(`whole/${FILES}`))) rmSync(at(`whole/${FILES}/${name}`));
  writeFileSync(at(`whole/${FILES}/data.sqlite`), 'a text that names tableflotilla_stateflotilla_state');
  await (await openNodeStorage({ folder: at('whole') })).close();
  rmSync(at(`whole/${FILES}/data.sqlite`));
  using database = new DatabaseSync(at(`whole/${FILES}/data.sqlite`));
  database.exec(`BEGIN; ${Array.from({ length: 500 }, (_, number) => `CREATE TABLE t${number} (a);`).join('')} COMMIT`);
  await (await openNodeStorage({ folder: at('whole') })).close();
  database.exec('CREATE TABLE flotilla_state (origin)');
  await expect(openNodeStorage({ folder: at('whole') })).rejects.toMatchObject({ code: 'InvalidConfig' });
});
