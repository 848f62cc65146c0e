// Real members with databases in this process: their folders, backups and HTTP routes.
import { createWriteStream } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { gzipSync } from 'node:zlib';
import { freePorts, temporaryFolder, until } from '@flotilla/fleet';
import { expect, onTestFinished, test, vi } from 'vitest';
import { backup, defineMachine, replicate, serve } from '../src/index.js';
import { type Database, defineDatabase, replicateSqlite } from '../src/sqlite.js';

const code = {
  migrations: ['CREATE TABLE notes (text TEXT, padding BLOB)'],
  commands: {
    add: (db: Database, text: string, bytes = 0) =>
      void db.prepare('INSERT INTO notes VALUES (?, randomblob(?))').run(text, bytes),
    remind: (db: Database, text: string) => db.schedule(4e12, 'add', text),
    clear: (db: Database) => db.exec('DELETE FROM notes'),
  },
  queries: {
    texts: (db: Database) =>
      db
        .prepare<{ text: string }>('SELECT text FROM notes')
        .all()
        .map(({ text }) => text),
  },
};
const cart = defineMachine({ initial: () => ({ count: 0 }), commands: { add: (state) => ++state.count } });
const machines = { team: defineDatabase(code), user: defineDatabase(code), cart };

async function scene(size: number, founders = size) {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { path } = stack.use(await temporaryFolder());
  const ports = await freePorts(size + 1);
  const addresses = ports.slice(1).map((port) => `ws://127.0.0.1:${port}`);
  const optionsOf = (at: number) => ({
    listen: addresses[at]!,
    seeds: addresses.slice(0, founders),
    founders,
    folder: join(path, `${at}`),
    numGroups: 2,
  });
  const start = async (at: number, more: object = {}) =>
    stack.use(await replicate({ ...optionsOf(at), machines, ...more }));
  return { stack, optionsOf, start, at: (name: string) => join(path, name), http: `http://127.0.0.1:${ports[0]}` };
}

test('a backup has the files of its moment, though they change and their leaders stop, and gives back one tenant', async () => {
  const { start, at } = await scene(3);
  const members = await Promise.all([0, 1, 2].map((place) => start(place)));
  const [teams, client] = [members[0]!.machine('team'), await members[0]!.client()];
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  for (const key of keys) await teams.of(key).add(key, 2_000_000);
  await members[0]!.machine('user').of('a').add('of a user');
  await until('all have all groups', () =>
    [...members[0]!.node.routing().groups.values()].every(({ voters }) => voters.length === 3),
  );

  const stream = backup(client);
  async function* disturbed(): AsyncGenerator<Uint8Array> {
    let bytes = 0;
    for await (const chunk of stream) {
      yield chunk;
      if (bytes > 100_000 || (bytes += chunk.length) <= 100_000) continue;
      for (const key of keys) await (key < 'd' ? teams.of(key).clear() : teams.remove(key));
      await members[members[0]!.node.leaderHint(2)?.node === members[1]!.node.nodeId ? 1 : 2]!.stop();
      for (const key of keys) await teams.of(key).add('later', 100_000);
    }
  }
  await pipeline(disturbed(), createWriteStream(at('backup')));
  expect(await stream.summary).toMatchObject({ exactness: 'exact', tenants: { count: 7, damaged: [] } });

  await writeFile(at('backup.gz'), gzipSync(await readFile(at('backup')), { level: 1 }));
  for (const key of keys) await teams.copyFrom(at(key === 'a' ? 'backup.gz' : 'backup'), { key });
  await members[0]!.machine('user').copyFrom(at('backup'), { key: 'trial', sourceKey: 'a' });
  expect(await Promise.all(keys.map((key) => teams.of(key).texts()))).toEqual(keys.map((key) => [key]));
  expect(await members[0]!.machine('user').of('trial').texts()).toEqual(['of a user']);

  await expect(teams.copyFrom(at('backup'), { key: 'missing' })).rejects.toMatchObject({ code: 'InvalidArgument' });
  await writeFile(at('cut'), (await readFile(at('backup'))).subarray(0, -1));
  await expect(teams.copyFrom(at('cut'), { key: 'a' })).rejects.toMatchObject({ code: 'StorageCorrupt' });
});

test('a SQLite file has no timers, the tenant that it replaces keeps its own, and a warning says so', async () => {
  const { start, at } = await scene(1);
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const logged: string[] = [];
  const log = (...parts: unknown[]) => void logged.push(...parts.filter((part) => typeof part === 'string'));
  const member = await start(0, { logger: { debug: log, info: log, warn: log, error: log } });
  const teams = member.machine('team');
  const warningsOf = async (path: string, key: string) => {
    warn.mockClear();
    await teams.copyFrom(at(path), { key });
    return [warn.mock.calls.length, (await teams.show(key))?.timerCount];
  };
  await teams.of('a').remind('later');
  await teams.copyTo(at('file'), { key: 'a' });
  expect([await warningsOf('file', 'trial'), await warningsOf('file', 'a')]).toEqual([
    [1, 0],
    [1, 1],
  ]);
  await pipeline(backup(member), createWriteStream(at('backup')));
  expect(logged.filter((name) => /^(tenant|backup)\./.test(name))).toEqual([
    'tenant.replaced',
    'tenant.replaced',
    'backup.completed',
  ]);
});

test('servers without the code of a database keep its files, also one that joins later', async () => {
  const { stack, start, optionsOf } = await scene(2, 1);
  const plain = stack.use(await serve(optionsOf(0)));
  await (await plain.client()).put('kept', 'yes');
  await plain.stop();
  const first = await start(0);
  await first.machine('team').of('a').add('one');
  await first.stop();

  const again = stack.use(await serve(optionsOf(0)));
  const joined = stack.use(await serve({ ...optionsOf(1), existingCluster: true }));
  await joined.ready();
  await (await joined.client()).admin.members.remove(again.node.nodeId);
  await until(
    'only the new server is left',
    () => [...joined.node.routing().groups.values()].every(({ voters }) => voters.join() === `${joined.node.nodeId}`),
    { timeoutMs: 60_000 },
  );
  await Promise.all([again.stop(), joined.stop()]);
  const last = await start(1);
  expect([await last.machine('team').of('a').texts(), (await (await last.client()).get('kept'))?.text()]).toEqual([
    ['one'],
    'yes',
  ]);
});

test('a new cluster that has run only for a moment can get a database', async () => {
  const { stack, start, optionsOf } = await scene(1);
  const plain = stack.use(await serve(optionsOf(0)));
  await (await plain.client()).put('kept', 'yes');
  await plain.stop();
  await (await start(0)).machine('team').of('a').add('one');
});

test('a program of replicateSqlite gets keys, and then further machines beside its tenants', async () => {
  const { stack, optionsOf } = await scene(1);
  const first = stack.use(await replicateSqlite({ ...code, ...optionsOf(0) }));
  await first.of('a').add('one');
  await (await first.client()).put('kept', 'yes');
  await first.stop();
  const member = stack.use(await replicate({ ...optionsOf(0), machine: defineDatabase(code), machines }));
  await member.machine('team').of('a').add('other');
  expect([await member.of('a').texts(), await member.machine('cart').of('a').add()]).toEqual([['one'], 1]);
});

test('HTTP knows each database by its name, and follows a query', async () => {
  const { start, http } = await scene(1);
  const member = await start(0, { http, httpApi: 'local' });
  await member.machine('team').of('a').add('one');
  const ask = (path: string, init?: RequestInit) => fetch(`${http}/v1/${path}`, init);
  const keysOf = async (database: string) =>
    ((await (await ask(`tenants?database=${database}`)).json()) as { tenants: object[] }).tenants;
  expect([await keysOf('team'), await keysOf('user')]).toMatchObject([[{ key: 'a' }], []]);
  expect([(await ask('tenants')).status, (await ask('tenants?database=cart')).status]).toEqual([404, 404]);

  const events = (await ask('follow?machine=user&key=b&name=texts&args=[]')).body!.pipeThrough(new TextDecoderStream());
  let text = '';
  for await (const chunk of events) {
    if ((text += chunk).includes('["one"]')) break;
    const body = await (await ask('tenant?database=team&key=a')).arrayBuffer();
    expect((await ask('tenant?database=user&key=b', { method: 'PUT', body })).status).toBe(200);
  }
  expect(text).toContain('[]');
  expect(await (await fetch(`${http}/status`)).json()).toMatchObject({
    machines: { tenants: { count: 2 }, databases: { team: { count: 1 }, user: { count: 1 } } },
  });
});
