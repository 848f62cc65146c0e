import { DIRECTORY_KEYSPACE, upkeepKeyspace } from '@flotilla/protocol/internal';
import { LocalCluster } from '@flotilla/testing';
import { createTokenKey, signToken, type TokenKeyPair, type TokenOptions } from '@flotilla/tokens';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { httpApi } from '../src/index.js';
import { allEvents, Caller } from './caller.js';

let cluster: LocalCluster;
let keys: TokenKeyPair;
let anonymous: readonly [Caller, Caller];

beforeAll(async () => {
  [cluster, keys] = await Promise.all([LocalCluster.start({ nodes: 1, config: { numGroups: 2 } }), createTokenKey()]);
  await cluster.client.admin.tokens.addKey(keys.publicKey);
  const mount = async () => new Caller(httpApi(await cluster.connect()));
  anonymous = [await mount(), await mount()];
});
afterAll(() => cluster.stop());

/** A caller of each handler, with all rights on the keys and locks that begin with the subject. */
async function visit(
  subject: string,
  options: Partial<TokenOptions> = {},
  first = anonymous[0],
): Promise<[Caller, Caller]> {
  const grant = { prefix: subject, allow: ['read', 'write', 'lock'] } as const;
  const grants = [grant, { ...grant, keyspace: 'shop' }];
  const headers = { authorization: `Bearer ${await signToken(keys.privateKey, { subject, grants, ...options })}` };
  return [first.with(headers), anonymous[1].with(headers)];
}

test('no route goes beyond the grants of a token', async () => {
  // A handler of its own, since one logs each kind of refusal only now and then.
  const logged: string[] = [];
  const nobody = new Caller(httpApi(await cluster.connect(), { log: (line) => logged.push(line) }));
  const [ada] = await visit('ada', {}, nobody);
  await cluster.client.keyspace('shop').put('x', '1');
  expect(await nobody.verdict('GET /kv/ada')).toBe('401 Unauthorized');
  expect(await ada.with({ authorization: 'Bearer a.secret.c' }).verdict('GET /kv/ada')).toBe('401 Unauthorized');
  const txn = '{"else":[{"op":"get","key":"x"}]}';
  for (const [line, body] of [
    ...['GET /kv', 'PUT /kv', 'DELETE /kv', 'GET /lock', 'POST /lock'].map((route) => [`${route}/x?`]),
    ...['GET /range', 'DELETE /range', 'GET /watch'].map((route) => [`${route}?prefix=ad`]),
    ...['add', 'min', 'max'].map((action) => [`POST /${action}/x?`, '1']),
    ['POST /expire/x?ttlMs=1'],
    ['POST /txn?', txn],
  ]) {
    for (const keyspace of ['0', 'shop', 'other', DIRECTORY_KEYSPACE]) {
      const full = `${line}&keyspace=${keyspace}`;
      expect(await ada.verdict(full, body), full).toBe('403 PermissionDenied');
    }
  }
  expect(await ada.verdict('PUT /kv/ada/1?keyspace=shop', '')).toBe('200');
  expect(logged.join()).toMatch(/Unauthorized.*PermissionDenied.*"subject":"ada"/);
  expect(logged.join()).not.toMatch(/secret|eyJ/);
});

test('only its subject can use a lock, also with the same grants', async () => {
  const grants = [0, 'shop'].map((keyspace) => ({ keyspace, prefix: 'job', allow: ['write', 'lock'] as const }));
  const [[bob, bobElsewhere], [eve]] = await Promise.all([visit('bob', { grants }), visit('eve', { grants })]);
  const { lock } = await bob.json('POST /lock/job?keyspace=shop');
  const { lock: sharded } = await bob.json('POST /lock/job');
  expect(await eve.verdict(`PUT /kv/job?lock=${sharded}`)).toMatch(/^409/);
  const uses = ['PUT /kv/job?keyspace=shop&lock=', 'POST /renew/', 'POST /release/'];
  for (const line of uses) expect(await eve.verdict(line + lock), line).toMatch(/^40[39]/);
  for (const line of ['PUT /kv/job?lock=', ...uses]) expect(await bobElsewhere.verdict(line + lock), line).toBe('200');
});

test('a subject has limits', async () => {
  const [cyd] = await visit('cyd', { limits: { watches: 1, writeBytes: 100, writeBytesPerHour: 400 } });
  expect(await cyd.verdict('PUT /kv/cyd', 'x'.repeat(100))).toBe('413 LimitExceeded');
  expect(await cyd.verdict('PUT /kv/cyd', '')).toBe('200');
  const refused = await cyd.fetch('PUT /kv/cyd', '');
  expect(refused.status).toBe(429);
  expect(Number(refused.headers.get('retry-after'))).toBeGreaterThan(1_800);
  const open = await cyd.fetch('GET /watch?key=cyd');
  expect(await cyd.verdict('GET /watch?key=cyd')).toBe('429 Overloaded');
  await open.body?.cancel();
  expect(await cyd.verdict('GET /watch?key=cyd')).toBe('200');
});

test('a stream ends when its token expires or is revoked', async () => {
  const [[dan], [fay]] = await Promise.all([visit('dan', { ttlMs: 3_000 }), visit('fay')]);
  const streams = [dan.fetch('GET /watch?key=dan'), fay.fetch('GET /watch?key=fay')];
  await Promise.all(streams);
  await cluster.client.admin.tokens.revoke('fay');
  const ends = await Promise.all(streams.map(async (stream) => (await allEvents(stream)).at(-1)?.data));
  expect(ends).toEqual([
    expect.stringMatching(/Unauthorized.*expired/),
    expect.stringMatching(/Unauthorized.*revoked/),
  ]);
});

test('an Idempotency-Key applies a request once on any server, for each subject, and refuses another request', async () => {
  const grants = [0, 'shop'].map((keyspace) => ({ keyspace, prefix: 'n', allow: ['read', 'write', 'lock'] as const }));
  const [gus, [hal]] = await Promise.all([visit('gus', { grants }), visit('hal', { grants })]);
  const keyed = (caller: Caller, key: string) => caller.with({ 'idempotency-key': key });
  for (const line of ['POST /add/n', 'POST /add/n?keyspace=shop']) {
    const answers = await Promise.all([...gus, ...gus].map((caller) => keyed(caller, line).text(line, '5')));
    expect(new Set([...answers, await keyed(gus[0], line).text(line, '5')])).toEqual(new Set(['{"value":5}']));
    expect(await keyed(gus[1], line).verdict(line, '6')).toBe('422 KeyReused');
    expect(await keyed(gus[1], line).verdict('PUT /kv/n2', '5')).toBe('422 KeyReused');
    expect(await keyed(hal, line).text(line, '5')).toBe('{"value":10}');
  }
  await cluster.client.keyspaces.drop('shop');
  expect(await keyed(gus[0], 'after a drop').text('POST /add/n?keyspace=shop', '5')).toBe('{"value":5}');
  const twice = async (line: string, body?: string) => {
    const first = await keyed(gus[0], line).text(line, body);
    expect(await keyed(gus[1], line).text(line, body)).toBe(first);
    return JSON.parse(first) as { lock: string };
  };
  const { lock } = await twice('POST /lock/n');
  expect(await twice(`POST /add/n?lock=${lock}`, '1')).toEqual({ value: 11 });
  expect(await twice(`POST /release/${lock}`)).toEqual({ released: true });
  expect(await twice(`POST /add/n?lock=${lock}`, '1')).toEqual({ value: 11 });
  expect(await twice('DELETE /range?prefix=n')).toEqual({ deleted: 1 });
});

test('a repeat with a narrower token of the same subject does not get the first answer', async () => {
  const [[joy], [narrow]] = await Promise.all([
    visit('joy'),
    visit('joy', { grants: [{ prefix: 'x', allow: ['read'] }] }),
  ]);
  const { lock } = await joy.json('POST /lock/joy');
  const txn = '{"do":[{"op":"put","key":"joy","value":"","prevKv":true}]}';
  for (const [line, body] of [[`POST /txn?lock=${lock}`, txn], ['POST /lock/joy2']] as const) {
    expect(await joy.with({ 'idempotency-key': line }).verdict(line, body)).toBe('200');
    expect(await narrow.with({ 'idempotency-key': line }).verdict(line, body)).toBe('403 PermissionDenied');
  }
});

test('a repeat whose session was evicted is not applied again', async () => {
  const [ivy] = await visit('ivy');
  const once = ivy.with({ 'idempotency-key': 'evicted' });
  await once.fetch('POST /add/ivy', '1');
  const { group } = await cluster.client.put('{ivy}/beside', '');
  const atHome = { keyspace: upkeepKeyspace(group) };
  const { kvs } = await cluster.client.range({ prefix: 'request/' }, atHome);
  const newest = kvs.reduce((a, b) => (a.createRevision > b.createRevision ? a : b));
  await cluster.client.json().put(newest.key, { ...newest.json<object>(), session: '0'.repeat(32) }, atHome);
  const answer: unknown = await (await once.fetch('POST /add/ivy', '1')).json();
  expect(answer).toMatchObject({ error: { code: 'SessionExpired', outcome: 'unknown' } });
  expect(await ivy.text('GET /kv/ivy')).toBe('1');
});

test('a handler can be mounted below a path, and refuses unknown options', async () => {
  const api = httpApi(cluster.client, { auth: 'none', basePath: '/db' });
  const status = async (path: string) => (await api(new Request(`http://localhost${path}?prefix=`))).status;
  expect([await status('/db/v1/range'), await status('/v1/range')]).toEqual([200, 404]);
  expect(() => httpApi(cluster.client, { origins: [] } as object)).toThrow('origins');
});

test('a token that reads all keys gets none of a machine, from a range or a watch', async () => {
  const [eve] = await visit('eve', { grants: [{ keyspace: 0, prefix: '', allow: ['read'] }] });
  const watch = await eve.fetch('GET /watch?prefix=_');
  for (const key of ['_machine/{a}', '_z{a}']) await cluster.client.put(key, 'x');
  const reader = watch.body!.pipeThrough(new TextDecoderStream()).getReader();
  let events = '';
  while (!events.includes('_z{a}')) events += (await reader.read()).value;
  await reader.cancel();
  const range = await (await eve.fetch('GET /range?prefix=_')).text();
  expect([range.includes('_z{a}'), (range + events).includes('_machine')]).toEqual([true, false]);
  expect(await eve.verdict('GET /range?prefix=_machine/')).toBe('403 PermissionDenied');
});
