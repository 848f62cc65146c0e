import type { FlotillaClient } from '@flotilla/client';
import { delay } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { RealCluster } from '../../client/test/real-cluster.js';
import { httpApi } from '../src/index.js';
import { allEvents, Caller, eventsOf } from './caller.js';

interface World {
  /** Two handlers, each on a client of its own. */
  readonly a: Caller;
  readonly b: Caller;
  readonly db: FlotillaClient;
  readonly cluster: RealCluster;
  readonly sleep: (ms: number) => Promise<void>;
}

async function served(body: (world: World) => Promise<void>) {
  const cluster = await RealCluster.start({ seed: 1, config: { numGroups: 2 } });
  const [db, other] = [await cluster.connect(), await cluster.connect()];
  const callerOf = (client: FlotillaClient) => new Caller(httpApi(client, { auth: 'none' }));
  const runtime = cluster.virtual.createRuntime();
  await cluster.settle(body({ a: callerOf(db), b: callerOf(other), db, cluster, sleep: (ms) => delay(runtime, ms) }));
}

test('keys and values may have any bytes, and no browser runs a value', () =>
  served(async ({ a, db }) => {
    const page = '<script>alert(1)</script>';
    for (const key of ['/a//b/', '/%ff%00%C3%A4', '?key=..', '/c+d', '/e%2F..%2Ff'])
      await a.fetch(`PUT /kv${key}`, page);
    await a.fetch('PUT /kv/bytes', Uint8Array.of(255, 0));
    expect(await a.json('GET /range?prefix=')).toMatchObject({
      kvs: [
        ...['..', 'a//b/'].map((key) => ({ key, value: page })),
        { key: 'bytes', valueBase64: '/wA=' },
        ...['c+d', 'e/../f'].map((key) => ({ key })),
        { keyBase64: '/wDDpA==' },
      ],
    });
    expect(Object.fromEntries((await a.fetch('GET /kv/c+d')).headers)).toMatchObject({
      'content-type': 'application/octet-stream',
      'x-content-type-options': 'nosniff',
      'content-security-policy': "default-src 'none'; sandbox",
    });
    const { cursor } = await a.json('GET /range?from=b&limit=2');
    expect(await a.json(`GET /range?from=b&limit=1&cursor=${cursor}`)).toMatchObject({ kvs: [{ key: 'e/../f' }] });
    expect(await a.json('DELETE /range?key=a&end=d')).toEqual({ deleted: 3 });
    expect(await db.get('bytes')).toBeUndefined();
  }));

test('a number that JSON would round is refused, and not stored or compared as another', () =>
  served(async ({ a, db }) => {
    const compare = '{"if":[{"key":"n","target":"value","relation":"=","operand":9007199254740993}]}';
    expect(await a.verdict('POST /txn', compare)).toBe('422 InvalidArgument');
    expect(await a.text('POST /add/n', '0.1234567890123456789')).toContain('would be rounded to 0.12345678901234568');
    expect(await db.get('n')).toBeUndefined();
  }));

test('an order compares a string that spells a number exactly, and other text by its bytes', () =>
  served(async ({ a, db }) => {
    const holds = async (stored: string, relation: string, operand: object): Promise<unknown> => {
      await db.put('n', stored);
      const answer = await a.json('POST /txn', { if: [{ key: 'n', target: 'value', relation, ...operand }] });
      return 'succeeded' in answer ? answer.succeeded : answer.error.code;
    };
    for (const [stored, relation, operand, expected] of [
      ['5', '>=', '10000000000000000', false],
      ['10000000000000000', '>=', '10000000000000001', false],
      ['10000000000000001', '>', '10000000000000000', true],
      ['5', '>=', '30', false],
      ['-5', '<', '-0.5', true],
      ['5', '<', '1E+16', true],
      ['5', '>=', '10.00000000000000001', 'InvalidArgument'],
      ['5', '>=', '1'.repeat(61), 'InvalidArgument'],
      ['5', '>=', 1_152_921_504_606_847_000, 'InvalidArgument'],
      ['5', '>=', 1e18, false],
      ['000f', '<', '0010', true],
      ['abc', '!=', '10000000000000000', true],
    ] as const) {
      expect(await holds(stored, relation, { operand }), `${stored} ${relation} ${operand}`).toBe(expected);
    }
    expect(await holds('5', '>=', { operandBase64: 'MzA=' })).toBe(true);
  }));

test('a list of ETags may have tabs, empty elements and commas in tags, but needs a tag (RFC 9110, 5.6.1)', () =>
  served(async ({ a, db }) => {
    const { revision } = await db.put('k', '');
    const verdict = (list: string) => a.with({ 'if-none-match': list }).verdict('GET /kv/k');
    expect(await verdict(`, "a,b"\t,,\t"${revision}" ,`)).toBe('304');
    expect(await verdict(`"a,${revision},b", "0${revision}"`)).toBe('200');
    for (const list of ['', ',', '"a" "b"', '"a']) expect(await verdict(list)).toBe('400 InvalidArgument');
  }));

test('an EventSource gets an outage as a stream that ends, so that it reconnects', () =>
  served(async ({ a, cluster }) => {
    const source = a.with({ accept: 'text/event-stream' });
    expect(await source.verdict('GET /watch')).toBe('422 InvalidArgument');
    for (const node of cluster.all) node.crash();
    expect(await a.verdict('GET /watch?key=a')).toBe('504 Timeout');
    const response = await source.fetch('GET /watch?key=a');
    expect([response.status, response.headers.get('content-type')]).toEqual([200, 'text/event-stream; charset=utf-8']);
    expect(await response.text()).toMatch(/^event: error\ndata: {"error":{"code":"Timeout".*}\n\n$/);
  }));

test('ETags give compare-and-set; numbers, expiry and transactions work in a named keyspace', () =>
  served(async ({ a, db, sleep }) => {
    const create = a.with({ 'if-none-match': '*' });
    const etag = (await create.fetch('PUT /kv/k', '1')).headers.get('etag') as string;
    expect(await create.verdict('PUT /kv/k', '2')).toBe('412 ConditionFailed');
    expect(await a.with({ 'if-none-match': `"x", W/${etag}` }).verdict('GET /kv/k')).toBe('304');
    expect(await a.with({ 'if-match': etag }).verdict('PUT /kv/k', '3')).toBe('200');
    expect(await a.with({ 'if-match': etag }).verdict('DELETE /kv/k')).toBe('412 ConditionFailed');
    expect(await a.with({ 'if-match': '"0"' }).verdict('PUT /kv/new', '')).toBe('412 ConditionFailed');
    expect(await a.with({ 'if-match': '*' }).json('DELETE /kv/k')).toEqual({ deleted: 1 });

    expect(await a.text('POST /add/ada?keyspace=bank', '"9007199254740993"')).toBe('{"value":"9007199254740993"}');
    expect(await a.text('POST /max/grace?keyspace=bank&ttlMs=500', '30.5')).toBe('{"value":30.5}');
    const txn = {
      if: [{ key: 'grace', target: 'value', relation: '>=', operand: 9 }],
      do: [
        { op: 'put', key: 'note', valueBase64: 'aGk=' },
        { op: 'get', prefix: 'n' },
      ],
    };
    expect(await a.json('POST /txn?keyspace=bank', txn)).toMatchObject({ results: [{}, { kvs: [{ value: 'hi' }] }] });
    expect(await a.verdict('POST /expire/note?keyspace=bank&ttlMs=500')).toBe('200');
    await sleep(1_000);
    expect((await db.keyspace('bank').range({ prefix: '' })).count).toBe(1);
  }));

test('a bad request and a slow sender change nothing', () =>
  served(async ({ a, db }) => {
    const put = '{"op":"put","key":"a","value":""}';
    for (const [verdict, line, body] of [
      ['400 InvalidArgument', 'PUT /kv/a?ttl=5'],
      ['400 InvalidArgument', 'PUT /kv/a?ttlMs=5s'],
      ['400 InvalidArgument', 'PUT /kv/a?key=b'],
      ['400 InvalidArgument', 'PUT /kv/a%'],
      ['400 InvalidArgument', 'PUT /kv/'],
      ['400 InvalidArgument', 'POST /lock/a', '{"ttlMs":5000}'],
      ['400 InvalidArgument', 'POST /txn', `{"then":[${put}]}`],
      ['400 InvalidArgument', 'POST /txn', '[]'],
      ['422 InvalidArgument', 'DELETE /range'],
      ['422 InvalidArgument', 'PUT /kv/a?keyspace=%20'],
      ['422 InvalidArgument', 'PUT /kv/a?lock=undefined'],
      ['422 TxnSpansVShards', 'POST /txn', `{"do":[${put},{"op":"get","key":"b"}]}`],
      ['413 LimitExceeded', 'PUT /kv/a', new Uint8Array(1_048_577)],
      ['408 Timeout', 'PUT /kv/a', new ReadableStream()],
      ['405 MethodNotAllowed', 'POST /kv/a'],
      ['404 NotFound', 'PUT /kvs/a'],
    ] as const) {
      expect(await a.verdict(line, body), line).toBe(verdict);
    }
    expect(await a.with({ 'if-match': '*' }).verdict('POST /add/a', '1')).toBe('400 InvalidArgument');
    expect((await db.range({ prefix: '' })).count).toBe(0);
  }));

test('a lock is renewed, used and released on any server, and ends unless it is renewed', () =>
  served(async ({ a, b, db, sleep }) => {
    const first = await a.json('POST /lock/job?ttlMs=1000');
    expect(await b.verdict('POST /lock/job')).toBe('409 LockHeld');
    expect(await b.verdict('POST /lock/job?waitMs=400')).toBe('409 LockHeld');
    expect(await b.json(`POST /renew/${first.lock}`)).toEqual(first);
    await sleep(700);
    expect(await b.verdict(`PUT /kv/k?lock=${first.lock}`, 'first')).toBe('200');
    const second = await b.json('POST /lock/job?waitMs=5000');
    expect(second.token).toBeGreaterThan(first.token);
    for (const line of ['PUT /kv/k?lock=', 'POST /renew/', 'POST /release/']) {
      expect(await a.verdict(line + first.lock)).toBe('409 LeaseExpired');
    }
    expect(await a.verdict(`POST /release/${second.lock}`)).toBe('200');
    expect([(await db.get('k'))?.text(), await db.contenders('job'), await db.leases.list()]).toEqual([
      'first',
      [],
      [],
    ]);
  }));

test('a watch has ids only at complete revisions, resumes after each, and says when history is compacted', () =>
  served(async ({ a, b, db }) => {
    const watch = 'GET /watch?prefix=&keyspace=room&durationMs=500';
    const [ready] = await allEvents(a.fetch(watch));
    const puts = (...keys: string[]) => ({ do: keys.map((key) => ({ op: 'put', key, value: '' })) });
    for (const keys of [['a', 'b'], ['c'], ['d', 'e']]) await a.json('POST /txn?keyspace=room', puts(...keys));
    const after = (id = '') => b.with({ 'last-event-id': id });
    const [, ...events] = await allEvents(after(ready?.id).fetch(watch));
    expect(events.map(({ id }) => id !== undefined)).toEqual([false, true, true, false, true]);
    expect((await allEvents(after(events[1]?.id).fetch(watch))).slice(1)).toEqual(events.slice(2));
    await db.compact(
      await db
        .keyspace('room')
        .put('f', '')
        .then(({ group, revision }) => ({ group, revision })),
    );
    expect(await after(ready?.id).verdict(watch)).toBe('410 Compacted');
  }));

test('a quiet watch sends keep-alives, and one that is not read ends', () =>
  served(async ({ a, sleep }) => {
    const unread = await a.fetch('GET /watch?key=a');
    const quiet = eventsOf(await a.fetch('GET /watch?key=a'));
    await quiet.next();
    expect((await quiet.next()).value).toEqual({ '': 'keep-alive' });
    await quiet.return(undefined);
    await sleep(16_000);
    expect((await allEvents(Promise.resolve(unread))).at(-1)?.data).toContain('"code":"Timeout"');
  }));

test('a quiet watch does not repeat its id', () =>
  served(async ({ a }) => {
    const [, ...rest] = await allEvents(a.fetch('GET /watch?prefix=&durationMs=40000'));
    expect(rest).toEqual([{ '': 'keep-alive' }, { '': 'keep-alive' }]);
  }));

test('a stream outlasts the loss of one server, and ends when the majority is out of reach', () =>
  served(async ({ a, cluster, sleep }) => {
    const events = allEvents(a.fetch('GET /watch?prefix='));
    await sleep(100);
    cluster.all[0]?.crash();
    await sleep(10_000);
    await a.fetch('PUT /kv/a');
    await sleep(100);
    cluster.all[1]?.crash();
    const named = (await events).filter(({ event }) => event !== undefined);
    expect(named.map(({ event }) => event)).toEqual(['ready', 'put', 'error']);
    expect(named[2]?.data).toContain('"code":"NotReady"');
  }));

test("Python's line readers get each event whole, and its booleans are understood", () =>
  served(async ({ a, db }) => {
    const stream = await a.fetch('GET /watch?key=a&durationMs=500&prevKv=True');
    await db.put('a', 'Zoë\u0085\u2028\u2029');
    expect(stream.headers.get('content-type')).toBe('text/event-stream; charset=utf-8');
    expect(stream.headers.get('cache-control')).toBe('no-store, no-transform');
    expect(await stream.text()).toContain('"value":"Zoë\\u0085\\u2028\\u2029"');
  }));

test('a part of a value is refused, and HEAD has the length of GET (RFC 9110, 14.5 and 8.6)', () =>
  served(async ({ a }) => {
    expect(await a.with({ 'content-range': 'bytes 1-1/2' }).verdict('PUT /kv/a', 'x')).toBe('400 InvalidArgument');
    await a.fetch('PUT /kv/a', 'ë');
    const { byteLength } = await (await a.fetch('GET /range?key=a')).arrayBuffer();
    expect((await a.fetch('HEAD /range?key=a')).headers.get('content-length')).toBe(String(byteLength));
  }));

test('every answer with the status 500 is logged with its cause', () =>
  served(async ({ db }) => {
    const lines: string[] = [];
    const api = httpApi(db, { auth: 'none', log: (line) => lines.push(line) });
    const request = new Request('http://localhost/v1/kv/a', { method: 'PUT', body: '1' });
    // As a middleware does that reads the body itself.
    request.body?.getReader();
    expect([(await api(request)).status, (await api(request)).status]).toEqual([500, 500]);
    expect(lines).toEqual(Array(2).fill(expect.stringMatching(/^http.failed {"route":"put","cause":"TypeError/)));
  }));

test('If-Match may name several tags, and an error gives advice that JSON can follow', () =>
  served(async ({ a }) => {
    const { revision } = await a.json('PUT /kv/n', 1);
    const either = a.with({ 'if-match': `"999", "${revision}"` });
    expect(await either.verdict('PUT /kv/n', String(Number.MAX_SAFE_INTEGER))).toBe('200');
    expect(await either.verdict('DELETE /kv/n')).toBe('412 ConditionFailed');
    expect((await a.json('POST /add/n', 1)).error.message).toContain('send the operand as a string');
  }));

test('the OpenAPI document gives a stream no type, so that generated clients return its text', () =>
  served(async ({ a }) => {
    const path = ['paths', '/v1/watch', 'get', 'responses', '200', 'content', 'text/event-stream', 'schema'];
    expect(await a.json('GET /openapi.json')).toHaveProperty(path, { description: expect.any(String) });
  }));
