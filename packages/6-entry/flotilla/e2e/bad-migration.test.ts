// The way back from a migration that has deleted rows, with the command.
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { freePort, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, onTestFinished, test } from 'vitest';
import { defineMachine, replicate } from '../src/index.js';
import { type Database, defineDatabase } from '../src/sqlite.js';
import { COMMAND } from './built-package.js';

const FIRST = 'CREATE TABLE orders (item, paid)';
const deleting = (paid: number) => `ALTER TABLE orders ADD COLUMN state; DELETE FROM orders WHERE paid = ${paid}`;
const counter = defineMachine({ initial: () => ({ count: 0 }), commands: { add: (state) => ++state.count } });

async function scene() {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { path } = stack.use(await temporaryFolder());
  const listen = `ws://127.0.0.1:${await freePort()}`;
  const start = (migrations: string[]) => {
    const shop = defineDatabase({
      migrations,
      commands: {
        order: (db: Database, item: string) =>
          void db.prepare('INSERT INTO orders (item, paid) VALUES (?, 1)').run(item),
        clear: (db: Database) => db.exec('DELETE FROM orders'),
      },
      queries: {
        items: (db: Database) =>
          db
            .prepare<{ item: string }>('SELECT item FROM orders ORDER BY rowid')
            .all()
            .map(({ item }) => item),
      },
    });
    const [folder, backups] = [join(path, 'data'), { to: join(path, 'backups'), unencrypted: true }];
    return replicate({ machines: { shop, counter }, numGroups: 2, folder, listen, backups, onFailed() {} });
  };
  let member: Awaited<ReturnType<typeof start>> | undefined;
  stack.defer(() => member?.stop());
  const flotilla = (words: string) =>
    new Subprocess(process.execPath, [COMMAND, ...words.split(' ')], {
      cwd: path,
      env: { FLOTILLA_ENDPOINTS: listen, TMPDIR: path },
    }).ended;
  const shops = () => member!.machine('shop');
  return {
    path,
    flotilla,
    shops,
    member: () => member!,
    async json(words: string, exitCode = 0) {
      const { code, stdout, stderr } = await flotilla(`${words} --json`);
      expect(code, stderr).toBe(exitCode);
      return JSON.parse(stdout || stderr);
    },
    items: (...keys: string[]) => Promise.all(keys.map((key) => shops().of(key).items())),
    async deploy(...migrations: string[]) {
      await member?.stop();
      member = await start(migrations);
      await member.ready();
    },
  };
}

test('the rows come back, the restore can be undone, and the corrected release deploys', async () => {
  const { path, flotilla, json, shops, items, deploy } = await scene();
  await deploy(FIRST);
  for (const key of ['a', 'b', 'c']) await shops().of(key).order(`tea for ${key}`);
  const { time } = await json('backup now');
  await deploy(FIRST, deleting(1));
  expect(await items('a', 'b', 'c')).toEqual([[], [], []]);
  await shops().of('a').order('coffee');

  // Without consent, both commands name the migration, and change nothing. So does a program that cancels.
  for (const words of ['copy-from backups a', 'restore backups --all']) {
    const { code, stderr } = await flotilla(`tenant ${words} --at ${time}`);
    expect([code, stderr]).toEqual([6, expect.stringContaining('DELETE FROM orders WHERE paid = 1')]);
  }
  const onMigrations = (migrations: unknown) => Promise.reject(migrations);
  await expect(shops().copyFrom(join(path, 'backups'), { key: 'a', at: time, onMigrations })).rejects.toMatchObject([
    { label: 'migrations[1]', sql: deleting(1) },
  ]);
  expect(await items('a')).toEqual([['coffee']]);

  await deploy(FIRST);
  await shops().of('later').order('milk');
  const { id } = (await json('tenant show b --migrations')).history[1];
  expect((await flotilla(`tenant list --ran ${id}`)).stdout.match(/^\w+/gm)).toEqual(['a', 'b', 'c']);
  const { undo, migrations } = await json(`tenant copy-from backups a --at ${time} --yes`);
  expect([migrations, await items('a')]).toEqual([undefined, [['tea for a']]]);
  await json(`${undo.command.replace('flotilla ', '')} --yes --no-point`);
  expect([await items('a'), await json('tenant show a')]).toMatchObject([[['coffee']], { migrations: 2 }]);

  // While a tenant has the reverted migration, the corrected one needs a mark.
  await expect(deploy(FIRST, deleting(0))).rejects.toMatchObject({ code: 'InvalidConfig' });
  await deploy(FIRST);
  expect(await json(`tenant restore backups --all --at ${time} --yes`)).toMatchObject({ restored: 3, migrations: [] });
  await deploy(FIRST, deleting(0));
  expect(await items('a', 'b', 'c')).toEqual([['tea for a'], ['tea for b'], ['tea for c']]);
  expect(readdirSync(path).filter((name) => name.startsWith('flotilla-tenant'))).toEqual([]);
});

test('a repeated restore keeps its point, and leaves the tenants alone that it has restored', async () => {
  const { path, flotilla, json, shops, items, deploy } = await scene();
  await deploy(FIRST);
  for (const key of ['a', 'removed', 'twice', 'twice', 'other']) await shops().of(key).order('tea');
  await json('backup now');
  for (const key of ['a', 'twice', 'other']) await shops().of(key).clear();
  await shops().remove('removed');
  await shops().of('new').order('milk');
  // This migration fails for one tenant of the backup. No later point is due, so that one stays the newest.
  await deploy(FIRST, 'CREATE UNIQUE INDEX once ON orders (item)');
  const { timeMs } = (await json('backup list backups')).points.at(-1);

  writeFileSync(join(path, 'keys.txt'), '\uFEFFa\t8192\r\nremoved\r\n\r\ntwice\r\nnew\r\n');
  const words = 'tenant restore backups --keys-from keys.txt --only-existing --yes';
  const first = await flotilla(`${words} --json`);
  const result = JSON.parse(first.stdout);
  expect([first.code, result]).toMatchObject([
    1,
    { restored: 1, failed: [{ key: 'twice', code: 'InvalidArgument' }], notInBackup: ['new'], backupAtMs: timeMs },
  ]);
  await shops().of('a').order('coffee');
  await shops().of('twice').order('milk');
  const second = await json(words, 1);
  expect(second).toMatchObject({
    restored: 0,
    restoredBefore: 1,
    backupAtMs: timeMs,
    earlierUndoCommands: [result.undo.command],
  });
  expect(await items('a')).toEqual([['tea', 'coffee']]);

  // The migration that has run on the restored rows of the first tenant is taken back, so that one is restored again.
  await deploy(FIRST);
  const third = await json(words);
  expect(third).toMatchObject({
    restored: 2,
    restoredBefore: 0,
    failed: [],
    backupAtMs: timeMs,
    earlierUndoCommands: [],
  });
  expect(await items('a', 'twice', 'new', 'other')).toEqual([['tea'], ['tea', 'tea'], ['milk'], []]);
  await shops().of('new').order('more');
  await json(`${third.undo.command.replace('flotilla ', '')} --yes`);
  expect(await items('a', 'twice', 'new')).toEqual([['tea', 'coffee'], ['milk'], ['milk', 'more']]);
  expect((await flotilla('tenant show removed')).code).toBe(3);

  const { group } = await json('tenant show other');
  // All later points were taken before a restore, so none of them counts as the newest.
  await json(`tenant restore backups --yes --group ${group}`);
  expect(await items('other', 'new')).toEqual([['tea'], ['milk', 'more']]);
  for (const wrong of ['', ' a --all', ' nobody', ' --group 9'])
    expect((await flotilla(`tenant restore backups --yes${wrong}`)).code).toBe(2);
});

test('a point and a backup file list their contents, and give a tenant as a plain file without a cluster', async () => {
  const { path, flotilla, json, shops, member, deploy } = await scene();
  await deploy(FIRST);
  await shops().of('a').order('tea');
  await member().machine('counter').of('visits').add();
  const client = await member().client();
  await client.put('greeting', 'hello');
  await (await client.keyspace('drafts')).put('one', 'x');
  await json('backup now');
  await json('backup file.gz');
  await member().stop();

  for (const backup of ['backups', 'file.gz']) {
    const listed = async (flags = '') =>
      (await flotilla(`backup extract ${backup}${flags}`)).stdout
        .split('\n')
        .filter(Boolean)
        .map((line) => line.split('\t').slice(0, 3).join(' '))
        .toSorted();
    expect(await listed()).toEqual(['instance counter visits', 'key 0 greeting', 'key drafts one', 'tenant shop a']);
    expect(await listed(' --only keys --prefix gr')).toEqual(['key 0 greeting']);
    expect(await json(`backup extract ${backup} a --to ${backup}.sqlite`)).toMatchObject({ database: 'shop' });
    const file = new DatabaseSync(join(path, `${backup}.sqlite`));
    expect(file.prepare('SELECT item FROM orders').all()).toEqual([{ item: 'tea' }]);
    file.close();
    for (const wrong of [`a --to ${backup}.sqlite`, 'b --to b.sqlite', 'b --to b.sqlite --database shop', 'a'])
      expect((await flotilla(`backup extract ${backup} ${wrong}`)).code).toBe(2);
  }
  expect(await json('backup extract /dev/null', 2)).toMatchObject({ details: { argument: 'path' } });
  expect(readdirSync(path).filter((name) => name.startsWith('b.sqlite'))).toEqual([]);
});
