import { afterAll, expect, test } from 'vitest';
import { steppedRuntime } from '../../../1-basics/runtime/test/stepped-runtime.js';
import { httpApi } from '../src/http.js';
import { defineMachine, isFlotillaError } from '../src/index.js';
import { LocalCluster } from '../src/testing.js';
import { createTokenKey, type Grant, type MachineGrant, signToken } from '../src/tokens.js';

const hall = defineMachine({
  initial: () => ({ guests: [] as string[] }),
  commands: { enter: (state, guest: string) => state.guests.push(guest) },
  queries: { count: (state) => state.guests.length },
  indexes: { byGuest: ({ guests }) => new Set(guests) },
});

const runtime = steppedRuntime();
const cluster = await LocalCluster.start({ nodes: 1, runtime, config: { numGroups: 1 }, machines: { hall } });
afterAll(() => cluster.stop().finally(() => runtime[Symbol.asyncDispose]()));
const { privateKey, publicKey } = await createTokenKey();
await cluster.client.admin.tokens.addKey(publicKey);
await cluster.client.machine<typeof hall>('hall').of('a').enter('ada');
await cluster.client.keyspace('shop').put('stock', '7');

type Grants = readonly (Grant | MachineGrant)[];
type Call = (db: typeof cluster.client) => Promise<unknown>;

const UNRELATED: Grant = { prefix: 'own/', allow: ['read'] };
const tokenOf = (grants: Grants) => signToken(privateKey, { runtime, subject: 'ada', grants: [UNRELATED, ...grants] });
const firstOf = (items: AsyncIterable<unknown>) => items[Symbol.asyncIterator]().next();
const halls = (db: typeof cluster.client) => db.machine<typeof hall>('hall');

/** The details of the refusal; undefined if the call succeeds. */
async function refusalOf(call: Call, grants: Grants) {
  await using db = await cluster.connect({ token: await tokenOf(grants) });
  try {
    await call(db);
    return undefined;
  } catch (error) {
    if (!isFlotillaError(error, 'PermissionDenied')) throw error;
    expect(error.message).toContain(error.details.grant ?? '');
    return error.details;
  }
}

const SEARCH = { machine: 'hall', index: 'byGuest' };

test.each<[string, Call, Grant | MachineGrant, Grants?]>([
  ['reading a key', (db) => db.get('a/b'), { key: 'a/b', allow: ['read'] }],
  ['writing a key', (db) => db.put('a/b', ''), { key: 'a/b', allow: ['write'] }],
  ['a write that reads', (db) => db.add('n', 1), { key: 'n', allow: ['read', 'write'] }],
  ['a key that is not text', (db) => db.get(Uint8Array.of(97, 255)), { prefix: 'a', allow: ['read'] }],
  ['a prefix', (db) => db.range({ prefix: 'é/' }), { prefix: 'é/', allow: ['read'] }],
  ['a range', (db) => db.range({ key: 'log/a', end: 'log/k' }), { prefix: 'log/', allow: ['read'] }],
  ['a wide range', (db) => db.range({ key: 'a', end: 'k' }), { keyspace: 0, prefix: '', allow: ['read'] }],
  ['a lock', (db) => db.lock('job}').then((lock) => lock.release()), { key: 'job}', allow: ['lock'] }],
  [
    'a keyspace',
    (db) => db.keyspace('shop').get('stock'),
    { keyspace: 'shop', prefix: '', allow: ['read', 'write', 'lock'] },
  ],
  [
    'a key in a keyspace that the token knows',
    (db) => db.keyspace('shop').get('stock'),
    { keyspace: 'shop', key: 'stock', allow: ['read'] },
    [{ ...UNRELATED, keyspace: 'shop' }],
  ],
  [
    'a command',
    (db) => halls(db).of('a').enter('bob'),
    { machine: 'hall', key: 'a', commands: ['enter'], queries: ['enter'] },
  ],
  [
    'a query',
    (db) => halls(db).of('a').count(),
    { machine: 'hall', key: 'a', commands: ['count'], queries: ['count'] },
  ],
  ['following', (db) => firstOf(halls(db).follow('a')), { machine: 'hall', key: 'a', follow: true }],
  [
    'following a query',
    (db) => firstOf(halls(db).follow('a', { query: 'count' })),
    { machine: 'hall', key: 'a', queries: ['count'] },
  ],
  ['a search', (db) => firstOf(halls(db).find('byGuest', { equals: 'ada' })), SEARCH],
  [
    'a search for another value',
    (db) => firstOf(halls(db).find('byGuest', { equals: 'ada' })),
    SEARCH,
    [{ ...SEARCH, equals: 'bob' }],
  ],
  [
    'a query on what a search finds',
    (db) => firstOf(halls(db).find('byGuest', { equals: 'ada', query: 'count' })),
    { ...SEARCH, equals: 'ada', queries: ['count'] },
    [{ ...SEARCH, equals: 'ada' }],
  ],
  [
    'the state of what a search finds',
    (db) => firstOf(halls(db).find('byGuest', { equals: 'ada', state: true })),
    { ...SEARCH, equals: 'ada', state: true },
    [{ ...SEARCH, equals: 'ada' }],
  ],
])('the grant that a refusal names allows %s', async (_, call, grant, held = []) => {
  expect(JSON.parse((await refusalOf(call, held))?.grant ?? 'null')).toEqual(grant);
  expect(await refusalOf(call, [...held, grant])).toBeUndefined();
});

test.each<[string, Call]>([
  ['no grant allows the call', (db) => db.admin.members.list()],
  ['the grant would be cut on the wire', (db) => db.get('k'.repeat(200))],
])('a refusal names no grant if %s', async (_, call) => {
  expect(await refusalOf(call, [])).toEqual({ action: expect.any(String) });
});

test.each<[string, Grant]>([
  ['GET machines', { prefix: '_machine/', allow: ['read'] }],
  ['GET instances', { prefix: '_machine/', allow: ['read'] }],
  ['GET work', { prefix: '_machine/', allow: ['read'] }],
  ['GET locks', { prefix: '{lock/', allow: ['read'] }],
  ['PUT kv/order?keyspace=shop', { keyspace: 'shop', key: 'order', allow: ['write'] }],
])('the grant that a refusal names allows %s over HTTP', async (line, grant) => {
  const [method = '', path] = line.split(' ');
  const send = async (grants: Grants) => {
    const headers = { authorization: `Bearer ${await tokenOf(grants)}` };
    return await httpApi(cluster.client)(new Request(`http://localhost/v1/${path}`, { method, headers }));
  };
  const { error } = await (await send([])).json();
  expect([error.code, JSON.parse(error.details.grant)]).toEqual(['PermissionDenied', grant]);
  expect((await send([grant])).status).toBe(200);
});
