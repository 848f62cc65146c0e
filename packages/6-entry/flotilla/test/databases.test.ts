// Databases beside keys, locks and machines in a `LocalCluster`, and their followers.
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, expectTypeOf, test } from 'vitest';
import { steppedRuntime } from '../../../1-basics/runtime/test/stepped-runtime.js';
import { httpApi } from '../src/http.js';
import { createTokenKey, defineMachine, type FlotillaError, type Live, NO_KEY, signToken } from '../src/index.js';
import { type Database, defineDatabase } from '../src/sqlite.js';
import { LocalCluster } from '../src/testing.js';

let runs = 0;
const code = {
  migrations: ['CREATE TABLE notes (text TEXT)'],
  commands: {
    add: (db: Database, text: string) => db.prepare('INSERT INTO notes VALUES (?)').run(text).changes,
  },
  queries: {
    texts(db: Database, start = '') {
      runs++;
      const rows = db.prepare<{ text: string }>('SELECT text FROM notes WHERE text LIKE ?').all(`${start}%`);
      if (rows.some(({ text }) => text === 'throw')) throw new RangeError('as asked');
      return rows.map(({ text }) => text);
    },
    own: (db: Database) => db.prepare('SELECT text FROM notes WHERE text = ?').all(db.caller ?? '').length,
    key: (db: Database) => db.key,
  },
  // A module may export its tables too.
  notes: { name: 'notes' },
};
const [team, user] = [defineDatabase({ ...code }), defineDatabase(code)];
const cart = defineMachine({
  initial: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
  queries: { count: ({ count }) => count },
});
const machines = { team, user, cart };

type Cluster = LocalCluster<typeof cart, typeof machines>;

function withCluster(
  steps: (cluster: Cluster, wait: (ms: number) => Promise<void>) => Promise<void>,
  first: object = machines,
): Promise<void> {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const run = async (): Promise<void> => {
    await using cluster = await LocalCluster.start({
      machines: first as typeof machines,
      runtime,
      config: { numGroups: 2 },
    });
    await steps(cluster as Cluster, (ms) => delay(runtime, ms));
  };
  return world.settle(run(), { deadlineMs: 600_000 });
}

/** What a loop gets, and then the code or name of the error that ends it. */
function seenOf(results: AsyncIterable<unknown>): unknown[] {
  const seen: unknown[] = [];
  const loop = async (): Promise<void> => {
    for await (const result of results) seen.push(result);
  };
  loop().catch((error: FlotillaError) => seen.push(error.code ?? error.name));
  return seen;
}

async function resultsOf(items: AsyncIterable<{ result: unknown }>): Promise<unknown[]> {
  const results = [];
  for await (const { result } of items) results.push(result);
  return results;
}

test('two databases, a machine, keys and locks share a cluster, and the same key names something else in each', () =>
  withCluster(async (cluster) => {
    const [teams, users, { client }] = [cluster.machine('team'), cluster.client.machine<typeof code>('user'), cluster];
    expectTypeOf(teams.of('a').add).toEqualTypeOf<(text: string) => Promise<number>>();
    await Promise.all([
      teams.of('a').add('t'),
      users.of('a').add('u'),
      users.of().add('none'),
      cluster.machine('cart').of('a').add(),
    ]);
    await client.lock('a', (lock) => client.put('a', 'key', { lock }));
    for (const name of cluster.names) await cluster.crash(name);
    await Promise.all(cluster.names.map((name) => cluster.restart(name)));
    expect([await teams.of('a').texts(), await users.of('a').texts(), await teams.of().texts()]).toEqual([
      ['t'],
      ['u'],
      [],
    ]);
    expect([await users.of('a').key(), await users.of().key()]).toEqual(['a', NO_KEY]);
    expect([await cluster.machine('cart').of('a').add(), (await client.get('a'))?.text()]).toEqual([2, 'key']);
    expect(await teams.remove('a')).toBe(true);
    expect([(await teams.list().page()).items, (await users.list().page()).items]).toEqual([[], [NO_KEY, 'a']]);
  }));

test('no client can write or delete the keys of a database', () =>
  withCluster(async ({ client }) => {
    const tenant = client.machine<typeof team>('team').of('a');
    await tenant.add('one');
    const { key, value } = (await client.range({ prefix: '_machine/team/' })).kvs[0]!;
    for (const write of [
      client.put(key, 'x'),
      client.delete(key),
      client.delete({ prefix: '_machine/' }),
      client.put('_machine/cart/{b}', value),
    ])
      await expect(write).rejects.toMatchObject({ code: 'InvalidArgument' });
    expect(await tenant.texts()).toEqual(['one']);
  }));

test('a cluster with keys gets its first database member by member, and keeps the tenants when that is taken back', () =>
  withCluster(
    async (cluster) => {
      const tenant = (timeoutMs?: number) =>
        cluster.client.machine<typeof team>('team').of('a', timeoutMs ? { timeoutMs } : {});
      await cluster.client.put('kept', 'yes');
      await cluster.restart('n1', { machines });
      await expect(tenant(2_000).add('early')).rejects.toMatchObject({ outcome: 'definite' });
      for (const name of ['n2', 'n3']) await cluster.restart(name, { machines });
      await tenant().add('one');
      for (const name of ['n1', 'n2']) await cluster.restart(name, { machines: { cart } });
      await tenant().add('two');
      await cluster.restart('n3', { machines: { cart } });
      await cluster.addNode();
      expect(await cluster.machine('cart').of('a').add()).toBe(1);
      await cluster.restart('n1', { machines });
      expect([await tenant().texts(), (await cluster.client.get('kept'))?.text()]).toEqual([['one', 'two'], 'yes']);
    },
    { cart },
  ));

test('a database and a machine cannot take over each other’s name, and nothing is lost by trying', () =>
  withCluster(async (cluster) => {
    await Promise.all([cluster.machine('team').of('a').add('one'), cluster.machine('cart').of('a').add()]);
    const refused = { code: 'InvalidConfig' };
    await expect(cluster.restart('n1', { machines: { ...machines, cart: team } })).rejects.toMatchObject(refused);
    for (const name of cluster.names) await cluster.restart(name, { machines: { team: cart, cart } });
    await expect(cluster.client.machine('team').of('a')['add']!()).rejects.toMatchObject(refused);
    for (const name of cluster.names) await cluster.restart(name, { machines });
    expect([await cluster.machine('team').of('a').texts(), await cluster.machine('cart').of('a').add()]).toEqual([
      ['one'],
      2,
    ]);
  }));

const withMigration = (sql: string) => defineDatabase({ ...code, migrations: [...code.migrations, sql] });

test('a release that one database refuses migrates no tenant of another', () =>
  withCluster(async (cluster, wait) => {
    for (const name of ['team', 'user'] as const)
      for (const key of ['a', 'a', 'b', 'b']) await cluster.machine(name).of(key).add('same');
    const bad = {
      team: withMigration('DROP TABLE notes'),
      user: withMigration('CREATE UNIQUE INDEX once ON notes (text)'),
      cart,
    };
    await expect(cluster.restart('n1', { machines: bad })).rejects.toMatchObject({ code: 'InvalidConfig' });
    await wait(3_000);
    expect([
      await cluster.machine('team').of('a').add('more'),
      await cluster.machine('team').of('b').add('more'),
    ]).toEqual([1, 1]);
  }));

test('leaders stay while a deploy gives one database a migration, and drops another that is still called', () =>
  withCluster(async (cluster, wait) => {
    const callBoth = () =>
      Promise.all((['team', 'user'] as const).map((name) => cluster.machine(name).of('a').add('x')));
    const terms = () =>
      cluster
        .node('n2')
        .groupStatuses()
        .reduce((sum, { term }) => sum + term, 0);
    await callBoth();
    await cluster.restart('n1', { machines: { team: withMigration('CREATE TABLE more (id)'), cart } });
    await wait(3_000);
    const before = terms();
    for (let round = 0; round < 20; round++) await callBoth();
    expect(terms() - before).toBeLessThan(4);
  }));

test('a typed machine that only one member has yet answers its queries, whichever member leads', () =>
  withCluster(
    async (cluster) => {
      await cluster.restart('n1', { machines: { team, cart } });
      const keys = ['a', 'b', 'c', 'd'];
      expect(await Promise.all(keys.map((key) => cluster.machine('cart').of(key).count()))).toEqual(keys.map(() => 0));
    },
    { team },
  ));

test('a follower gets each result that differs: before a tenant exists, through a crash, and after its removal', () =>
  withCluster(async (cluster, wait) => {
    const teams = cluster.machine('team');
    const live = teams.follow('k', { query: 'texts', args: ['a'] });
    // @ts-expect-error A tenant has no state to follow.
    expectTypeOf(teams.follow).toBeCallableWith('k');
    expectTypeOf(live).toEqualTypeOf<Live<string[]>>();
    const [seen, all] = [seenOf(live), seenOf(teams.follow('k', { query: 'texts' }))];
    await wait(100);
    for (const text of ['a1', 'b', 'a2']) await Promise.all([teams.of('k').add(text), wait(100)]);
    await cluster.crash(await cluster.leader('k'));
    await teams.of('k').add('a3');
    await wait(2_000);
    await Promise.all([teams.of('k').add('throw'), wait(500)]);
    await Promise.all([teams.remove('k'), wait(500)]);
    expect(seen).toEqual([[], ['a1'], ['a1', 'a2'], ['a1', 'a2', 'a3'], []]);
    expect(all.at(-1)).toBe('RangeError');
  }));

test('a followed query that reads its caller runs for each caller, and a token needs its grant', async () => {
  // Tokens are checked with Web Crypto, for which virtual time does not wait.
  await using runtime = steppedRuntime();
  await using cluster = await LocalCluster.start({ machines, runtime, nodes: 1, config: { numGroups: 1 } });
  const { privateKey, publicKey } = await createTokenKey();
  await cluster.client.admin.tokens.addKey(publicKey);
  const grants = [{ machine: 'team', all: true, queries: ['texts', 'own'] }] as const;
  const connect = async (subject: string) =>
    cluster.connect({ token: await signToken(privateKey, { runtime, subject, grants }) });
  await using ada = await connect('ada');
  await using adaAgain = await connect('ada');
  await using bob = await connect('bob');
  const seen = [ada, adaAgain, bob].flatMap((client) =>
    ['texts', 'own'].map((query) => seenOf(client.machine('team').follow('k', { query }))),
  );
  await cluster.until('the first results', () => seen.every(({ length }) => length === 1));
  await cluster.machine('team').of('k').add('bob');
  await cluster.until('the next results', () => seen.flat().length === 6 + 4);
  expect(seen.map((each) => each.at(-1))).toEqual([['bob'], 0, ['bob'], 0, ['bob'], 1]);
  await expect(
    ada.machine<typeof user>('user').follow('k', { query: 'texts' })[Symbol.asyncIterator]().next(),
  ).rejects.toMatchObject({ code: 'PermissionDenied' });
});

test('a query over all tenants yields each once through a crash, and fails with the key of one that throws', () =>
  withCluster(async (cluster) => {
    const teams = cluster.client.machine<typeof code>('team');
    const keys = Array.from({ length: 60 }, (_, at) => `t${at}`).toSorted();
    await Promise.all(keys.map((key) => teams.of(key).add(key)));
    const seen = [];
    for await (const item of teams.list({ query: 'texts' })) {
      const name = cluster.names[[1, 26].indexOf(seen.push(item))];
      if (name === cluster.names[1]) await cluster.restart(cluster.names[0]!);
      if (name !== undefined) await cluster.crash(name);
    }
    expect(seen).toEqual(keys.map((key) => ({ key, result: [key] })));
    await Promise.all([1, 2, 3].map(() => teams.of('t8').add('x'.repeat(800_000))));
    await expect(resultsOf(teams.list({ query: 'texts' }))).rejects.toMatchObject({
      code: 'LimitExceeded',
      instance: 't8',
    });
    await teams.remove('t8');
    await teams.of('t7').add('throw');
    await expect(resultsOf(teams.list({ query: 'texts' }))).rejects.toMatchObject({
      name: 'RangeError',
      instance: 't7',
    });
  }));

test('a query over all tenants needs the grants for the listing and for the query, also over HTTP', async () => {
  await using runtime = steppedRuntime();
  await using cluster = await LocalCluster.start({ machines, runtime, nodes: 1, config: { numGroups: 1 } });
  const { privateKey, publicKey } = await createTokenKey();
  await cluster.client.admin.tokens.addKey(publicKey);
  await Promise.all(['a', 'b'].map((key) => cluster.machine('team').of(key).add('ada')));
  const toList = { prefix: '_machine/team/', allow: ['read'] } as const;
  const toAsk = { machine: 'team', all: true, queries: ['own'] } as const;
  const toAskOne = { machine: 'team', key: 'a', queries: ['own'] } as const;
  const outcomes = [];
  for (const grants of [[toList, toAsk], [toList], [toAsk], [toList, toAskOne]]) {
    const token = await signToken(privateKey, { runtime, subject: 'ada', grants });
    await using client = await cluster.connect({ token });
    const results = client.machine<typeof code>('team').list({ query: 'own' });
    const request = new Request('http://localhost/v1/instances?machine=team&query=own', {
      headers: { authorization: `Bearer ${token}` },
    });
    outcomes.push([
      await resultsOf(results).catch((error: FlotillaError) => error.code),
      (await httpApi(cluster.client)(request)).status,
    ]);
  }
  expect(outcomes).toEqual([[[1, 1], 200], ...Array.from({ length: 3 }, () => ['PermissionDenied', 403])]);
});

test('a change costs one run for all followers with equal arguments', () =>
  withCluster(async (cluster, wait) => {
    const clients = await Promise.all([1, 2, 3, 4].map(() => cluster.connect()));
    const seen = clients.map((client, at) =>
      seenOf(client.machine<typeof team>('team').follow('k', { query: 'texts', args: [at === 0 ? 'b' : 'a'] })),
    );
    // By then the rebalancer has spread the leaders.
    await wait(10_000);
    runs = 0;
    await Promise.all([cluster.machine('team').of('k').add('a1'), wait(1_000)]);
    expect([runs, seen.map(({ length }) => length)]).toEqual([2, [1, 2, 2, 2]]);
    for (const client of clients) await client.close();
  }));

test.for([
  [{ ...code, commands: { add: 1 } }, 'InvalidArgument'],
  [{ ...code, queries: code.commands }, 'InvalidConfig'],
  [{ ...code, tenantBytesMax: 1 }, 'InvalidArgument'],
  [{ ...code, schemas: { add: {} } }, 'InvalidArgument'],
  [undefined, 'InvalidArgument'],
] as const)('defineDatabase refuses a wrong definition at once: %#', ([definition, errorCode]) => {
  expect(() => defineDatabase(definition as never)).toThrow(expect.objectContaining({ code: errorCode }));
});
