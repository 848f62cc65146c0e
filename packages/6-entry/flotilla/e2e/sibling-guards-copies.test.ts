// Each guard around copies and locks holds on all its paths: typed machine and database; program, command and HTTP.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { commandLine, freePort, Subprocess, temporaryFolder, until } from '@flotilla/fleet';
import { clusterHealth } from '@flotilla/node/internal/health';
import { expect, onTestFinished, test } from 'vitest';
import { backup, defineMachine, type FlotillaClient, type LogRecord, replicate, restore } from '../src/index.js';
import { type Database, defineDatabase } from '../src/sqlite.js';
import { COMMAND } from './built-package.js';

const KINDS = ['order', 'shop'] as const;

async function fillQuota(client: FlotillaClient): Promise<void> {
  const fill = async (): Promise<void> => {
    for (let key = 0; ; key++) await client.put(`${key}`, new Uint8Array(50_000));
  };
  await expect(fill()).rejects.toMatchObject({ code: 'QuotaExceeded' });
}

async function emptyQuota(client: FlotillaClient): Promise<void> {
  await client.delete({ prefix: '' });
  await until('there is room', () => client.put('room', new Uint8Array(50_000)), { retryErrors: true });
}

async function scene() {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const home = stack.use(await temporaryFolder()).path;
  const at = (name: string): string => join(home, name);
  const sent: string[] = [];
  const mailServer = Promise.withResolvers<void>();
  const effects = { mail: (to: string) => (sent.push(to), mailServer.promise) };
  const order = defineMachine({
    initial: () => ({ notes: [] as string[] }),
    commands: {
      note: (state, text: string) => void state.notes.push(text),
      mail(_state, to: string) {
        this.effect('mail', [to]);
      },
    },
    queries: { notes: ({ notes }) => notes },
    effects,
  });
  const shop = defineDatabase({
    migrations: ['CREATE TABLE notes (text TEXT)'],
    commands: {
      note: (db: Database, text: string) => void db.prepare('INSERT INTO notes VALUES (?)').run(text),
      mail: (db: Database, to: string) => void db.effect('mail', [to]),
    },
    queries: {
      notes: (db: Database) =>
        db
          .prepare<{ text: string }>('SELECT * FROM notes')
          .all()
          .map(({ text }) => text),
    },
    effects,
  });
  const { command, args } = commandLine('node', [], COMMAND);
  const start = async (folder: string, more: object = {}) => {
    const listen = `ws://127.0.0.1:${await freePort()}`;
    const events: LogRecord[] = [];
    const note = (record: LogRecord): void => void events.push(record);
    const logger = { debug: note, info: note, warn: note, error: note };
    const options = { machines: { order, shop }, release: '1', numGroups: 2, folder: at(folder), listen, logger };
    const member = stack.use(await replicate({ ...options, stopGraceMs: 10, ...more }));
    await member.ready();
    const client = await member.client();
    const paused = async () =>
      clusterHealth(await client.admin.statuses()).problems.find(({ kind }) => kind === 'effects_paused')?.message;
    return {
      member,
      client,
      listen,
      paused,
      points: () => events.filter(({ event }) => event === 'backup.stored').length,
      run: (...words: string[]) => flotilla(...words, '--endpoints', listen),
      untilPaused: (count: number) =>
        until(`${count} effects are paused`, async () => (await paused())?.includes(`waiting: ${count}.`)),
    };
  };
  const flotilla = async (...words: string[]): Promise<string> => {
    const { code, stdout, output } = await new Subprocess(command, [...args, ...words], { cwd: home }).ended;
    expect(code, output).toBe(0);
    return stdout;
  };
  const untilSent = (count: number) => until(`${count} e-mails are sent`, () => sent.length === count);
  return { at, sent, mailServer, start, flotilla, untilSent };
}

test('effects wait after each restore of a cluster, and none is lost', async () => {
  const { at, sent, mailServer, start, flotilla, untilSent } = await scene();
  const original = await start('original', { backups: { to: at('backups'), unencrypted: true } });
  for (const kind of KINDS) await original.member.machine(kind).of('a').mail(kind);
  await untilSent(2);
  await writeFile(at('file'), backup(original.member));
  await original.client.admin.backupNow();
  mailServer.resolve();
  await original.member.stop();

  const ways = {
    'program-file': (folder: string) => restore({ from: at('file'), folder }),
    'program-point': (folder: string) => restore({ from: at('backups'), folder }),
    'command-file': (folder: string) => flotilla('restore', at('file'), '--data-folder', folder),
    'command-point': (folder: string) => flotilla('restore', at('backups'), '--data-folder', folder),
    // The first copy was backed up while its effects waited.
    'program-copy': (folder: string) => restore({ from: at('program-file.backup'), folder, replacesCluster: true }),
  };
  for (const [way, restoreTo] of Object.entries(ways)) {
    sent.length = 0;
    await restoreTo(at(way));
    const copy = await start(way);
    await writeFile(at(`${way}.backup`), backup(copy.member));
    const keys = ['b', 'c', 'd', 'e', 'f', 'g'];
    for (const kind of KINDS) for (const key of keys) await copy.member.machine(kind).of(key).mail('later');
    await copy.untilPaused(14);
    expect(sent, way).toEqual([]);
    await (way.startsWith('command') ? copy.run('machine', 'resume-effects') : copy.client.resumeEffects());
    await untilSent(14);
    expect([sent.filter((to) => to !== 'later').toSorted(), await copy.paused()], way).toEqual([KINDS, undefined]);
    await copy.member.stop();
  }

  sent.length = 0;
  await restore({ from: at('file'), folder: at('successor'), replacesCluster: true });
  const successor = await start('successor');
  await untilSent(2);
  expect(await successor.paused()).toBeUndefined();
});

test('effects wait after each import, but not after the restore of one instance', async () => {
  const { at, sent, mailServer, start, untilSent } = await scene();
  const { member, client, run, paused, untilPaused } = await start('data', { quotaBytes: 500_000 });
  const order = member.machine('order').of('a');
  await order.mail('a');
  await untilSent(1);
  await writeFile(at('lines'), client.exportLines({ prefix: '_machine/order/' }));
  await writeFile(at('file'), backup(member));
  mailServer.resolve();
  const ways = [async () => client.importLines(await readFile(at('lines'))), () => run('kv', 'import', at('lines'))];
  for (const importLines of ways) {
    await until('the effect has ended', async () => (await member.machine('order').show('a'))?.outbox.length === 0);
    sent.length = 0;
    await importLines();
    await untilPaused(1);
    await fillQuota(client);
    expect(sent).toEqual([]);
    await client.resumeEffects();
    await untilSent(1);
    await emptyQuota(client);
  }
  await run('machine', 'restore', at('file'), 'order', 'a', '--yes');
  await order.mail('b');
  await untilSent(2);
  expect(await paused()).toBeUndefined();
});

test('effects wait in a tenant or an instance from the backup of another cluster', async () => {
  const { at, sent, mailServer, start, untilSent } = await scene();
  const [original, staging] = await Promise.all([start('original'), start('staging')]);
  const copies = [
    ['shop', 'a'],
    ['shop', 'b'],
    ['shop', 'c'],
    ['order', 'd'],
  ] as const;
  for (const [kind, key] of copies) await original.member.machine(kind).of(key).note('first');
  await writeFile(at('file'), backup(original.member));
  await staging.member.machine('shop').copyFrom(at('file'), { key: 'a' });
  await staging.run('tenant', 'copy-from', at('file'), 'b', '--yes');
  await staging.run('tenant', 'restore', at('file'), 'c', '--yes');
  await staging.run('machine', 'restore', at('file'), 'order', 'd', '--yes');
  mailServer.resolve();
  for (const [kind, key] of copies) await staging.member.machine(kind).of(key).mail(key);
  await staging.untilPaused(4);
  expect(sent).toEqual([]);
  await staging.client.resumeEffects();
  await untilSent(4);
});

test('each way of replacing a tenant or an instance first takes a point', async () => {
  const { at, start } = await scene();
  const http = `http://127.0.0.1:${await freePort()}`;
  const { member, run } = await start('data', {
    backups: { to: at('backups'), unencrypted: true },
    http,
    httpApi: 'local',
  });
  for (const kind of KINDS) await member.machine(kind).of('a').note('old');
  const shops = member.machine('shop');
  await shops.copyTo(at('a.sqlite'), { key: 'a' });
  await writeFile(at('file'), backup(member));
  const ways = {
    'program, SQLite file': () => shops.copyFrom(at('a.sqlite'), { key: 'a' }),
    'program, backup': () => shops.copyFrom(at('file'), { key: 'a' }),
    'copy-from': () => run('tenant', 'copy-from', at('a.sqlite'), 'a', '--yes'),
    'tenant restore': () => run('tenant', 'restore', at('file'), 'a', '--yes'),
    async HTTP() {
      const [body, headers] = [await readFile(at('a.sqlite')), { 'content-type': 'application/octet-stream' }];
      const response = await fetch(`${http}/v1/tenant?database=shop&key=a`, { method: 'PUT', headers, body });
      expect(response.status, await response.text()).toBe(200);
    },
  };
  for (const [way, replace] of Object.entries(ways)) {
    await shops.of('a').note(way);
    await replace();
    expect(await shops.of('a').notes(), way).toEqual(['old']);
    await shops.copyFrom(at('backups'), { key: way, sourceKey: 'a', at: new Date() });
    expect(await shops.of(way).notes()).toEqual(['old', way]);
  }
  const order = member.machine('order').of('a');
  await order.note('new');
  await run('machine', 'restore', at('file'), 'order', 'a', '--yes');
  await run('machine', 'restore', at('backups'), 'order', 'a', '--at', new Date().toJSON(), '--yes', '--no-point');
  expect(await order.notes()).toEqual(['old', 'new']);
});

test('a bulk copy shares one point, also at a full quota, and nothing is replaced if no point can be taken', async () => {
  const { at, start } = await scene();
  const { member, client, points } = await start('data', {
    backups: { to: at('backups'), unencrypted: true },
    quotaBytes: 500_000,
  });
  const shops = member.machine('shop');
  await shops.of('a').note('old');
  await shops.copyTo(at('a.sqlite'), { key: 'a' });
  await client.admin.backupNow();
  const before = points();
  const copy = (key: string, point?: boolean) => shops.copyFrom(at('a.sqlite'), { key, point });
  const keys = ['b', 'c', 'd', 'e', 'f', 'g'];
  for (const key of keys) await copy(key);
  expect(points()).toBe(before);
  await fillQuota(client);
  await Promise.all(keys.slice(0, 3).map((key) => copy(key)));
  for (const key of keys.slice(3)) await copy(key);
  expect(points()).toBe(before + 1);

  await emptyQuota(client);
  await shops.of('a').note('new');
  await rm(at('backups'), { recursive: true });
  await writeFile(at('backups'), 'not a folder');
  await expect(copy('a')).rejects.toMatchObject({ code: 'StorageFailed', outcome: 'definite' });
  expect(await shops.of('a').notes()).toEqual(['old', 'new']);
  await copy('a', false);
  expect(await shops.of('a').notes()).toEqual(['old']);
});

test('a lost lock fails the call of a program, and the command', async () => {
  const { at, start } = await scene();
  const { client, listen } = await start('data');
  const revoke = async (): Promise<void> => {
    const holder = await until('the lock is held', async () => (await client.contenders('job'))[0]);
    await client.leases.revoke(holder.lease);
  };
  const call = client.lock('job', ({ signal }) => Promise.all([once(signal, 'abort'), revoke()]));
  await expect(call).rejects.toMatchObject({ code: 'LeaseExpired', outcome: 'unknown' });
  const job = `require('fs').writeFileSync(${JSON.stringify(at('started'))}, ''); setInterval(() => {}, 1000)`;
  const words = [COMMAND, 'lock', '--endpoints', listen, 'job', '--', process.execPath, '-e', job];
  const { ended } = new Subprocess(process.execPath, words);
  await until('the job runs', () => existsSync(at('started')));
  await revoke();
  expect(await ended).toMatchObject({ code: 4 });
});
