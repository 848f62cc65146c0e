import * as v from 'valibot';
import { afterAll, expect, test } from 'vitest';
import { steppedRuntime } from '../../../1-basics/runtime/test/stepped-runtime.js';
import { httpApi } from '../src/http.js';
import { defineMachine, type FlotillaError } from '../src/index.js';
import { LocalCluster } from '../src/testing.js';
import { createTokenKey, type MachineGrant, signToken, type SubjectLimits } from '../src/tokens.js';

const hall = defineMachine({
  initial: () => ({ held: new Map<string, string | undefined>() }),
  commands: {
    hold(state, seat: string) {
      if (state.held.has(seat)) throw Object.assign(new RangeError('taken', { cause: new Error('secret') }), { seat });
      return state.held.set(seat, this.caller).size;
    },
    clear: (state) => state.held.clear(),
    announce(): string {
      return this.effect('hang');
    },
  },
  effects: { hang: () => new Promise(() => undefined) },
  queries: {
    mine(state) {
      return [...state.held.keys()].filter((seat) => state.held.get(seat) === this.caller);
    },
    kinds: (state) => [state.held, new Set([1n]), new Date(0), Uint8Array.of(255), NaN, undefined],
  },
  indexes: { byGuest: ({ held }) => new Set(held.values()) },
  schemas: { hold: v.tuple([v.pipe(v.string(), v.toUpperCase())]) },
});

let runs = 0;
/** Its first run is discarded: the parts of the state are deleted while they are staged. */
const disturbed = defineMachine({
  initial: () => ({ text: '' }),
  commands: {
    grow(state): number {
      runs++;
      return (state.text += 'x'.repeat(8_000_000)).length;
    },
  },
});

const runtime = steppedRuntime();
const cluster = await LocalCluster.start({
  nodes: 1,
  runtime,
  config: { numGroups: 1 },
  machines: { hall, disturbed },
});
afterAll(() => cluster.stop().finally(() => runtime[Symbol.asyncDispose]()));
const { privateKey, publicKey } = await createTokenKey();
await cluster.client.admin.tokens.addKey(publicKey);

const GRANT: MachineGrant = { machine: 'hall', prefix: 'public/', commands: ['hold'], queries: ['mine', 'kinds'] };

function tokenOf(subject: string, grant: Partial<MachineGrant> = {}, limits: Partial<SubjectLimits> = {}) {
  return signToken(privateKey, { runtime, subject, grants: [{ ...GRANT, ...grant }], limits });
}

function resultsOf(calls: Promise<unknown>[]) {
  return Promise.all(calls.map((call) => call.catch((error: FlotillaError) => error.code)));
}

const firstOf = (items: AsyncIterable<unknown>) => items[Symbol.asyncIterator]().next();

test('a visitor calls what its token names, under its own name, and nothing else', async () => {
  await using ada = await cluster.connect({ token: await tokenOf('ada') });
  await using bob = await cluster.connect({ token: await tokenOf('bob', { follow: true }) });
  const halls = ada.machine<typeof hall>('hall');
  const one = halls.of('public/1');
  await bob.machine<typeof hall>('hall').of('public/1').hold('b1');
  expect(await resultsOf([one.hold('a1'), one.clear(), one.hold(7 as never), one.hold('a2')])).toEqual([
    2,
    'PermissionDenied',
    'InvalidArgument',
    3,
  ]);
  expect(await one.mine()).toEqual(['A1', 'A2']);
  expect((await firstOf(bob.machine('hall').follow('public/1'))).value).toHaveProperty('held.size', 3);
  const refused = await resultsOf([
    halls.of('private').hold('a1'),
    halls.remove('public/1'),
    firstOf(halls.follow('public/1')),
    firstOf(bob.machine('hall').list({ prefix: 'public/' })),
    bob.machine('hall').show('public/1'),
  ]);
  expect(new Set(refused)).toEqual(new Set(['PermissionDenied']));
});

test('in one request, a command that is granted only elsewhere fails alone', async () => {
  const grants = [GRANT, { machine: 'hall', key: 'own', commands: ['clear'] }];
  await using ada = await cluster.connect({ token: await signToken(privateKey, { runtime, subject: 'ada', grants }) });
  const halls = ada.machine<typeof hall>('hall');
  const one = halls.of('public/2');
  await Promise.all([halls.of('own').clear(), one.hold('a')]);
  expect(await resultsOf([one.hold('b'), one.hold('c'), one.clear(), one.hold('d')])).toEqual([
    2,
    3,
    'PermissionDenied',
    4,
  ]);
});

test('a visitor gets an error without its stack and its cause', async () => {
  await using ada = await cluster.connect({ token: await tokenOf('ada') });
  const [own, visiting] = [cluster.client, ada].map((client) => client.machine<typeof hall>('hall').of('public/3'));
  await own!.hold('a');
  await expect(own!.hold('a')).rejects.toMatchObject({
    stack: expect.stringContaining('machine-visitors'),
    cause: { message: 'secret' },
  });
  const error = await visiting!.hold('a').catch((thrown) => thrown);
  expect([error.stack, error.cause, error.seat]).toEqual(['RangeError: taken\n', undefined, 'A']);
});

test('each command of a request counts against the limits of its visitor', async () => {
  await using eve = await cluster.connect({
    token: await tokenOf('eve', {}, { writeBytes: 200, writeBytesPerHour: 1_100 }),
  });
  const one = eve.machine<typeof hall>('hall').of('public/4');
  const seats = ['a', 'x'.repeat(200), 'b', 'c', 'd', 'e'];
  expect(await resultsOf(seats.map((seat) => one.hold(seat)))).toEqual([
    1,
    'LimitExceeded',
    2,
    3,
    'Overloaded',
    'Overloaded',
  ]);
});

async function post(path: string, fields: object, headers: object = {}) {
  const init = {
    method: 'POST',
    headers: { authorization: `Bearer ${await tokenOf('ada')}`, ...headers },
    body: JSON.stringify({ machine: 'hall', key: 'public/http', ...fields }),
  };
  const response = await httpApi(cluster.client)(new Request(`http://localhost/v1/${path}`, init));
  return [response.status, await response.json()];
}

/** With all rights, unless the request has a token. */
async function ask(path: string, init?: RequestInit) {
  return (await httpApi(cluster.client, { auth: 'none' })(new Request(`http://localhost/v1/${path}`, init))).json();
}

test('work is listed, retried and dropped over HTTP, but not by a visitor', async () => {
  const id = await cluster.client.machine<typeof hall>('hall').of('public/http').announce();
  const headers = { authorization: `Bearer ${await tokenOf('ada', { commands: ['retry', 'drop'], follow: true })}` };
  const order = { method: 'POST', body: JSON.stringify({ machine: 'hall', key: 'public/http', id }) };
  const denied = { error: { code: 'PermissionDenied' } };
  expect([await ask('work?machine=hall', { headers }), await ask('work/drop', { ...order, headers })]).toMatchObject([
    denied,
    denied,
  ]);
  expect(await ask('work')).toMatchObject({ items: [{ machine: 'hall', id, state: 'waiting' }], more: false });
  expect(await ask('work?name=other')).toEqual({ items: [], more: false });
  const forced = { method: 'POST', body: JSON.stringify({ machine: 'hall', key: 'public/http', id, force: true }) };
  expect([await ask('work/retry', forced), await ask('work/drop', forced)]).toMatchObject([
    { found: true },
    { error: { code: 'InvalidArgument' } },
  ]);
  const answers = [await ask('work/retry', order), await ask('work/drop', order), await ask('work/drop', order)];
  expect(answers).toEqual([{ found: true }, { found: true }, { found: false }]);
});

test('commands and queries work over HTTP, with the same rights', async () => {
  const hold = { name: 'hold', args: ['a'] };
  const repeats = await Promise.all([1, 2, 3].map(() => post('command', hold, { 'idempotency-key': 'once' })));
  for (const answer of repeats) expect(answer).toEqual([200, { result: 1 }]);
  expect(await post('command', hold)).toEqual([
    422,
    { error: { code: 'Thrown', message: 'taken', outcome: 'definite', details: { name: 'RangeError', seat: 'A' } } },
  ]);
  expect(await post('query', { name: 'kinds' })).toEqual([
    200,
    { result: [[['A', 'ada']], ['1'], '1970-01-01T00:00:00.000Z', '/w==', 'NaN', null] },
  ]);
  const wrong = [
    post('command', { name: 'clear' }),
    post('query', hold),
    post('command', { name: 'hold' }),
    post('command', { ...hold, machine: '../' }),
  ];
  expect((await Promise.all(wrong)).map(([status]) => status)).toEqual([403, 403, 422, 400]);
});

test('a command with an Idempotency-Key counts once, although its first run was discarded', async () => {
  const token = await tokenOf('bob', { machine: 'disturbed', commands: ['grow'] });
  const parts = { prefix: '_machine/disturbed/{public/http}' };
  const watch = cluster.client.watch(parts);
  await watch.started;
  const disturbance = (async () => {
    for await (const _ of watch.events()) return await cluster.client.delete(parts);
    throw new Error('no part was staged');
  })();
  const grow = () =>
    post(
      'command',
      { machine: 'disturbed', name: 'grow' },
      { authorization: `Bearer ${token}`, 'idempotency-key': 'k' },
    );
  for (const answer of [await grow(), await grow()]) expect(answer).toEqual([200, { result: 8_000_000 }]);
  await disturbance;
  expect(runs).toBeGreaterThan(1);
});

test('a token searches only the entries that it names, and learns only what it may of the instances found', async () => {
  for (const guest of ['zoe', 'zoe2']) {
    await using client = await cluster.connect({ token: await tokenOf(guest) });
    await client.machine<typeof hall>('hall').of(`public/${guest}`).hold('c1');
  }
  const grants = [{ machine: 'hall', index: 'byGuest', equals: 'zoe', queries: ['mine'] }];
  const token = await signToken(privateKey, { runtime, subject: 'zoe', grants });
  await using zoe = await cluster.connect({ token });
  const halls = zoe.machine<typeof hall>('hall');
  const instances = [{ key: 'public/zoe', result: ['C1'] }];
  expect((await halls.find('byGuest', { equals: 'zoe', query: 'mine' }).page()).items).toEqual(instances);
  const searches = [
    {},
    { prefix: 'zoe' },
    { equals: 'zoe2' },
    { equals: 'zoe', state: true },
    { equals: 'zoe', query: 'kinds' },
  ];
  const refused = await resultsOf([
    ...searches.map((options) => halls.find('byGuest', options as never).page()),
    halls.list().page(),
    halls.of('public/zoe2').mine(),
    halls.migrateAll(),
  ]);
  expect(new Set(refused)).toEqual(new Set(['PermissionDenied']));
  await expect(
    signToken(privateKey, { runtime, subject: 'zoe', grants: [{ ...grants[0]!, equals: undefined }] }),
  ).rejects.toMatchObject({ code: 'InvalidArgument' });

  const headers = { authorization: `Bearer ${token}` };
  expect(await ask('instances?machine=hall&index=byGuest&equals=zoe&query=mine', { headers })).toMatchObject({
    instances,
  });
  const search = 'machine=hall&index=byGuest&equals=zoe';
  expect(await ask(`instances/count?${search}`, { headers })).toEqual({ count: 1 });
  const seen = [];
  await using other = await cluster.connect({ token: await tokenOf('zoe') });
  for await (const { items } of halls.find('byGuest', { equals: 'zoe', query: 'mine' }).follow()) {
    if (seen.push(items[0]?.result) === 2) break;
    await other.machine<typeof hall>('hall').of('public/zoe').hold('c2');
  }
  expect(seen).toEqual([['C1'], ['C1', 'C2']]);
  const stream = new Request(`http://localhost/v1/instances/follow?${search}&query=mine&durationMs=1`, { headers });
  expect(await (await httpApi(cluster.client)(stream)).text()).toBe(
    'event: page\ndata: {"instances":[{"machine":"hall","key":"public/zoe","result":["C1","C2"]}]}\n\n',
  );
  const denied = { error: { code: 'PermissionDenied' } };
  expect(await ask(`instances/follow?${search}&state=true`, { headers })).toMatchObject(denied);
  expect([
    await ask('instances?machine=hall&index=byGuest', { headers }),
    await ask('machines', { headers }),
  ]).toMatchObject([denied, denied]);
  expect(await ask('machines')).toMatchObject({
    machines: [{ machine: 'hall', indexes: ['byGuest'] }, { machine: 'disturbed' }],
  });
});

test('a typed call shares its idempotency key with HTTP, and with no other subject', async () => {
  await using ada = await cluster.connect({ token: await tokenOf('ada') });
  await using bob = await cluster.connect({ token: await tokenOf('bob') });
  const [own, other] = [ada, bob].map((client) =>
    client.machine<typeof hall>('hall').of('public/keyed', { idempotencyKey: 'seat' }),
  );
  expect(await own!.hold('d1')).toBe(1);
  expect(
    await post('command', { key: 'public/keyed', name: 'hold', args: ['d1'] }, { 'idempotency-key': 'seat' }),
  ).toEqual([200, { result: 1 }]);
  expect(await resultsOf([other!.hold('d2'), own!.clear()])).toEqual([2, 'PermissionDenied']);
});
