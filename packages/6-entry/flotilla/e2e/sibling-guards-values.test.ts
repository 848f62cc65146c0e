// Each guard against a wrong value holds on all paths: typed machine and database; program, command line and HTTP.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts, Subprocess, temporaryFolder, until } from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect, defineMachine, NO_KEY, op, replicate } from '../src/index.js';
import { type Database, defineDatabase, sqliteInMemory } from '../src/sqlite.js';
import { LocalCluster, simulateMachine } from '../src/testing.js';
import { COMMAND } from './built-package.js';

const HALF = 'hi 😀'.slice(0, 4);
const REFUSED = { code: 'InvalidArgument' };
const MISSING = undefined as never;

const cart = defineMachine({
  initial: () => ({ items: [] as unknown[] }),
  commands: {
    add: (state, item: unknown) => void state.items.push(item),
    give(_, ...message: unknown[]): void {
      this.send(...(message as [string, string, string]));
    },
    answer(): void {
      this.send('cart', this.sender?.key, 'add', 'answer');
    },
  },
  queries: { items: (state) => state.items },
});
const shopCode = {
  migrations: ['CREATE TABLE items (item)'],
  commands: {
    add: (db: Database, item: unknown) => void db.prepare('INSERT INTO items VALUES (?)').run(item as string),
    give: (db: Database, ...message: unknown[]) => void db.send(...(message as [string, string, string])),
    answer: (db: Database) => void db.send('shop', db.sender?.key, 'add', 'answer'),
    run: (db: Database, sql: string) => db.exec(sql),
  },
  queries: { items: (db: Database) => db.sql.exec('SELECT item FROM items').raw().toArray().flat() },
};

const stack = new AsyncDisposableStack();
afterAll(() => stack.disposeAsync());

async function start() {
  const { path } = stack.use(await temporaryFolder());
  const [listen, http] = (await freePorts(2)).map((port, at) => `${at ? 'http' : 'ws'}://127.0.0.1:${port}`);
  const machines = { cart, shop: defineDatabase(shopCode) };
  const options = { machines, numGroups: 1, folder: join(path, 'data'), listen: listen!, http: http! };
  const member = stack.use(await replicate({ ...options, httpApi: 'local' }));
  await member.ready();
  const client = stack.use(await connect(listen!));
  const flotilla = (words: string) =>
    new Subprocess(process.execPath, [COMMAND, ...words.split(' ')], {
      cwd: path,
      env: { FLOTILLA_ENDPOINTS: listen! },
    }).ended;
  const send = async (method: string, route: string, body?: object): Promise<number> => {
    const content = body && { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } };
    const response = await fetch(`${http}/v1/${route}`, { method, ...content });
    await response.body?.cancel();
    return response.status;
  };
  return { path, member, client, flotilla, send };
}

let scene: Awaited<ReturnType<typeof start>>;
beforeAll(async () => void (scene = await start()));

async function expectRefused(calls: readonly (() => unknown)[]): Promise<void> {
  for (const call of calls) await expect(Promise.try(call), String(call)).rejects.toMatchObject(REFUSED);
}

describe.each(['cart', 'shop'] as const)('%s', (name) => {
  test('a key that is undefined is refused by a member and by a client', async () => {
    for (const caller of [scene.member, scene.client]) {
      const all = (caller as typeof scene.client).machine<typeof cart>(name);
      await expectRefused([
        () => all.of(MISSING),
        () => all.of(MISSING, { timeoutMs: 1 }),
        () => all.follow(MISSING),
        () => all.follow(MISSING, { query: 'items' }),
        () => all.show(MISSING),
        () => all.remove(MISSING),
        () => all.retryWork(MISSING, 'id'),
        () => all.dropWork(MISSING, 'id'),
        () => all.list({ prefix: MISSING }),
        () => all.listWork({ prefix: MISSING }),
        () => all.of('a').give(name, undefined, 'add', 1),
        () => all.of('a').give({ machine: name, key: undefined }, 'add', 1),
        () => (caller as typeof scene.client).machine(MISSING),
      ]);
    }
  });

  test('a key that is left out is refused over HTTP', async () => {
    const { send } = scene;
    const call = { machine: name, name: 'items' };
    const statuses = await Promise.all([
      send('POST', 'command', { machine: name, name: 'add', args: [1] }),
      send('POST', 'query', call),
      send('POST', 'query', { ...call, key: 'a', noKey: true }),
      send('POST', 'work/drop', { machine: name, id: 'id' }),
      send('GET', `follow?machine=${name}&name=items`),
      send('GET', `instance?machine=${name}`),
      ...['GET', 'PUT', 'DELETE'].map((method) => send(method, 'tenant?database=shop')),
    ]);
    expect(new Set(statuses)).toEqual(new Set([422]));
    expect(await send('POST', 'query', { ...call, noKey: true })).toBe(200);
  });

  test('the key of the instance without one can be passed on, from a sender and from a listing', async () => {
    const all = scene.client.machine<typeof cart>(name);
    await all.of().give(name, 'other', 'answer');
    await until('the answer arrives', async () => (await all.of(NO_KEY).items()).includes('answer'));
    const [key] = (await all.list().page()).items;
    expect([key, await all.show(key)]).toMatchObject([NO_KEY, { timerCount: 0 }]);
    const listed = await scene.flotilla(`machine list ${name} --json`);
    expect(JSON.parse(listed.stdout.split('\n')[0]!)).toEqual({ machine: name, key: null });
    expect((await scene.flotilla(`machine show ${name}`)).code).toBe(0);
    expect([await all.remove(key), await all.remove()]).toEqual([true, false]);
  });
});

test('the other options that choose data must not be undefined', async () => {
  const { client, member, path } = scene;
  const [shop, file] = [member.machine('shop'), join(path, 'copy')];
  await expectRefused([
    () => shop.vacuum(MISSING),
    () => shop.copyTo(file, { key: MISSING }),
    () => shop.copyFrom(file, { key: MISSING }),
    () => shop.copyFrom(file, { key: 'a', sourceKey: MISSING }),
    () => client.machine('cart').find('index', { prefix: MISSING }),
    () => client.keyspace(MISSING),
    () => client.get('a', { keyspace: MISSING }),
    () => client.put('a', '', { keyspace: MISSING }),
    () => client.delete({ prefix: MISSING }),
    () => client.watch('a', { keyspace: MISSING }),
    () => client.tryLock('a', { keyspace: MISSING }),
    () => client.txn({ success: [op.put('a', '')] }, { keyspace: MISSING }),
  ]);
});

test('the tools for tests refuse a key that is undefined', async () => {
  await using cluster = await LocalCluster.start({ machine: cart, nodes: 1 });
  await using inMemory = await sqliteInMemory(shopCode);
  await expectRefused([
    () => cluster.of(MISSING),
    () => cluster.follow(MISSING),
    () => cluster.remove(MISSING),
    () => cluster.leader(MISSING),
    () => cluster.machine(MISSING),
    () => inMemory.of(MISSING),
    () => inMemory.of('a').give('shop', undefined, 'add', 1),
    () => simulateMachine({ machine: cart, calls: { add: () => [1] }, keys: [MISSING] }),
  ]);
});

test('half of an emoji is kept in a state, and refused in SQL', async () => {
  const [instance, tenant] = [scene.member.machine('cart').of('half'), scene.member.machine('shop').of('half')];
  await instance.add(HALF);
  await expectRefused([() => tenant.add(HALF), () => tenant.run(`INSERT INTO items VALUES ('${HALF}')`)]);
  expect([await instance.items(), await tenant.items()]).toEqual([[HALF], []]);
});

test.each(['DELETE FROM items \0 WHERE item = 1', `INSERT INTO items VALUES ('${HALF}')`, 'UPDATE items SET item = ?'])(
  'SQL that would run otherwise than it reads is refused in a command and in a new migration: %j',
  async (sql) => {
    await expectRefused([() => scene.member.machine('shop').of('a').run(sql)]);
    const changed = { ...shopCode, migrations: [...shopCode.migrations, sql] };
    await expect(sqliteInMemory(changed)).rejects.toMatchObject({ code: 'InvalidConfig' });
    const started = LocalCluster.start({ machines: { shop: defineDatabase(changed) }, nodes: 1 });
    await expect(started).rejects.toMatchObject({ code: 'InvalidConfig' });
  },
);

test('a list of tenants with an unknown key restores none, and the refusal quotes the key', async () => {
  const { member, flotilla, path } = scene;
  const tenant = member.machine('shop').of('listed');
  await tenant.add('old');
  expect((await flotilla('backup saved')).code).toBe(0);
  await tenant.add('new');
  writeFileSync(join(path, 'keys'), 'listed\nlisted \n');
  for (const [selection, quoted] of [
    ['--keys-from keys', '"listed "'],
    ['listed unknown', '"unknown"'],
  ]) {
    const { code, stderr } = await flotilla(`tenant restore saved ${selection} --database shop --yes`);
    expect([code, stderr]).toEqual([2, expect.stringContaining(quoted!)]);
  }
  expect(await tenant.items()).toEqual(['old', 'new']);
});

test('a put with keepTtl needs its key, unless it has a time of its own', async () => {
  const { client, flotilla, send } = scene;
  await expectRefused([
    () => client.put('{s}1', '', { keepTtl: true }),
    () => client.json().put('{s}1', 1, { keepTtl: true }),
    () => client.txn({ success: [op.put('{s}2', ''), op.put('{s}1', '', { keepTtl: true })] }),
  ]);
  expect((await flotilla('kv put {s}1 a --keep-ttl')).code).toBe(2);
  expect(await send('PUT', 'kv/{s}1?keepTtl=true', {})).toBeGreaterThanOrEqual(400);
  expect(await client.put('{s}1', '', { keepTtl: true, ifExists: true })).toMatchObject({ succeeded: false });
  expect((await client.range({ prefix: '{s}' })).kvs).toEqual([]);
  await client.put('{s}1', '', { keepTtl: true, ttlMs: 600_000 });
  await client.put('{s}1', 'kept', { keepTtl: true });
  expect([await client.add('{s}3', 1), (await client.get('{s}1', { withTtl: true }))?.ttlMs]).toEqual([
    1,
    expect.toSatisfy((ms: number) => ms <= 600_001),
  ]);
});

test('a write honours an idempotencyKey, or refuses it', async () => {
  const { client, member } = scene;
  const once = { idempotencyKey: 'payment 7' } as object;
  await expectRefused([
    () => client.delete({ prefix: 'k' }, once),
    () => client.importLines([], once),
    () => client.machine('cart').remove('a', once),
    () => member.node.call('k', Uint8Array.of(1), once),
    () => member.node.proposeToGroup(1, Uint8Array.of(1), once),
  ]);
  await client.put('k', '', { idempotencyKey: undefined });
  const add = () => client.add('paid', 1, { idempotencyKey: 'payment 8' });
  expect([await add(), await add()]).toEqual([1, 1]);
  await using inMemory = await sqliteInMemory(shopCode);
  for (const all of [inMemory, member.machine('shop')]) {
    for (let repeat = 0; repeat < 2; repeat++) await all.of('once', once).add('paid');
    await expectRefused([() => all.of('once', once).add('other')]);
    expect(await all.of('once', once).items()).toEqual(['paid']);
  }
});
