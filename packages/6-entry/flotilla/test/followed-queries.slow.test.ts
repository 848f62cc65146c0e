import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { FlotillaClient } from '@flotilla/client';
import { freePorts, temporaryFolder, until } from '@flotilla/fleet';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import type { Transport } from '@flotilla/transport';
import { webSocketTransport } from '@flotilla/transport-ws';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { httpApi } from '../src/http.js';
import { connect, defineMachine, type FlotillaError, replicate } from '../src/index.js';
import { createTokenKey, signToken } from '../src/tokens.js';

const table = defineMachine({
  initial: () => ({ hands: new Map<string | undefined, string>() }),
  commands: {
    deal(state, player: string, hand: string) {
      state.hands.set(player, hand);
      this.schedule(this.now + 1e9, 'deal', player, hand);
    },
  },
  queries: {
    hand({ hands }) {
      const hand = hands.get(this.caller);
      if (hand === 'bust') throw new RangeError('bust', { cause: [...hands] });
      return hand ?? 'none';
    },
    of: ({ hands }, player: string) => hands.get(player),
  },
});

const folder = await temporaryFolder();
const ports = await freePorts(2);
const seeds = ports.map((port) => `ws://127.0.0.1:${port}`);
const members = await Promise.all(
  seeds.map((listen, at) =>
    replicate({
      machine: table,
      numGroups: 1,
      seeds,
      listen,
      folder: join(folder.path, `${at}`),
      electionTimeoutMs: 2_000,
      // Visitors come through a forwarder that records their bytes.
      allowPlain: true,
    }),
  ),
);
const dealer = members[0]!;
await dealer.of('warm', { timeoutMs: 25_000 }).deal('ada', 'ace');
await until('every member has a replica of group 1', () =>
  members.every(({ node }) => node.groupStatuses().some(({ group }) => group === 1)),
);
const operator = await connect(seeds);
const { privateKey, publicKey } = await createTokenKey();
await operator.admin.tokens.addKey(publicKey);
afterAll(async () => {
  await operator.close();
  await Promise.all(members.map((member) => member.stop()));
  await folder[Symbol.asyncDispose]();
});

function tokenOf(subject: string, grant: object = {}, rest: object = {}): Promise<string> {
  const grants = [{ machine: 'default', all: true as const, queries: ['hand'], ...grant }];
  return signToken(privateKey, { subject, grants, ...rest });
}

/** A visitor who reaches one member only, and all bytes that it has received. */
async function visit(member: 'leader' | 'relay', token: string | (() => Promise<string>)) {
  const port =
    ports[members.findIndex(({ node }) => (node.groupStatus(1).role === 'leader') === (member === 'leader'))]!;
  const received: Buffer[] = [];
  const sockets: Socket[] = [];
  const proxy = createServer((near) => {
    const far = createConnection(port, '127.0.0.1').on('data', (bytes: Buffer) => received.push(bytes));
    for (const socket of [near, far]) sockets.push(socket.on('error', () => undefined));
    near.pipe(far).pipe(near);
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const front = `ws://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const inner = webSocketTransport({ runtime });
  const dial: Transport['dial'] = (_, how) => inner.dial(front, how);
  const transports = [{ schemes: inner.schemes, dial } as Transport];
  const client = await FlotillaClient.connect({ endpoints: [front], transports, token });
  onTestFinished(async () => {
    await client.close();
    for (const socket of sockets) socket.destroy();
    proxy.close();
  });
  return { tables: client.machine<typeof table>(), wire: () => Buffer.concat(received).toString('latin1') };
}

/** Each call gives the next item, or the code or name of the error. */
function readerOf(items: AsyncIterable<unknown>): () => Promise<unknown> {
  const iterator = items[Symbol.asyncIterator]();
  return () =>
    iterator.next().then(
      ({ value }) => value,
      (error: FlotillaError) => error.code ?? error.name,
    );
}

test.each(['leader', 'relay'] as const)('from the %s, only the results of its query reach a visitor', async (way) => {
  const [ada, bob] = [await visit(way, await tokenOf('ada')), await visit(way, await tokenOf('bob', { follow: true }))];
  const readers = [ada, bob].map(({ tables }) => readerOf(tables.follow(way, { query: 'hand' })));
  const next = readers[0]!;
  expect(await Promise.all(readers.map((read) => read()))).toEqual(['none', 'none']);
  const dealt = Promise.all(readers.map((read) => read()));
  await Promise.all([dealer.of(way).deal('bob', 'secret'), dealer.of(way).deal('ada', 'ace')]);
  expect(await dealt).toEqual(['ace', 'secret']);
  const bust = next();
  // The state is now too large for the head.
  await dealer.of(way).deal('eve', 'secret'.repeat(2_000));
  await dealer.of(way).deal('ada', 'bust');
  expect(await bust).toBe('RangeError');
  for (const refused of [ada.tables.follow(way), ada.tables.follow(way, { query: 'of', args: ['bob'] })])
    expect(await readerOf(refused)()).toBe('PermissionDenied');
  expect(ada.wire()).toContain('ace');
  expect(ada.wire()).not.toContain('secret');
  await readerOf(bob.tables.follow(way))();
  expect(bob.wire()).toContain('secretsecret');
});

test.each(['leader', 'relay'] as const)(
  'at the %s, a follower ends with its grant, and counts as a watch',
  async (way) => {
    let renewals = 0;
    const tokens = {
      narrowed: () => tokenOf('narrowed', renewals++ === 0 ? {} : { queries: ['of'] }, { ttlMs: 3_000 }),
      expired: await tokenOf('expired', {}, { ttlMs: 3_000 }),
      revoked: await tokenOf(`revoked at the ${way}`),
    };
    const ends = Object.values(tokens).map(async (token) => {
      const next = readerOf((await visit(way, token)).tables.follow('quiet', { query: 'hand' }));
      const first = await next();
      const end = next();
      if (token === tokens.revoked) await operator.admin.tokens.revoke(`revoked at the ${way}`);
      return [first, await end];
    });
    expect(await Promise.all(ends)).toEqual([
      ['none', 'PermissionDenied'],
      ['none', 'Unauthorized'],
      ['none', 'Unauthorized'],
    ]);

    const { tables } = await visit(
      way,
      await tokenOf(`greedy at the ${way}`, {}, { limits: { watches: 1, requestsInFlight: 1 } }),
    );
    const next = readerOf(tables.follow('quiet', { query: 'hand' }));
    await next();
    void next();
    expect(await tables.of('quiet').hand()).toBe('none');
    expect(await readerOf(tables.follow('quiet', { query: 'hand' }))()).toBe('Overloaded');
  },
);

async function overHttp(query: string, token: Promise<string> = tokenOf('ada')): Promise<Response> {
  const headers = { authorization: `Bearer ${await token}` };
  return await httpApi(operator)(new Request(`http://localhost/v1/follow?${query}`, { headers }));
}

test('over HTTP, deltas carry only what has changed', async () => {
  const long = 'x'.repeat(100);
  await dealer.of('deltas').deal('ada', long);
  const { body } = await overHttp('key=deltas&name=hand&deltas=true');
  const next = readerOf(body!.pipeThrough(new TextDecoderStream()));
  expect(await next()).toBe(`event: result\ndata: {"result":"${long}"}\n\n`);
  await dealer.of('deltas').deal('ada', `${long}!`);
  expect(await next()).toBe('event: delta\ndata: [[0,111],"!\\"}"]\n\n');
  await dealer.of('deltas').deal('ada', 'ace');
  expect(await next()).toBe('event: result\ndata: {"result":"ace"}\n\n');
});

test('over HTTP, results are server-sent events, and a first failure is a status', async () => {
  const next = readerOf((await overHttp('key=http&name=hand')).body!.pipeThrough(new TextDecoderStream()));
  expect(await next()).toBe('event: result\ndata: {"result":"none"}\n\n');
  await dealer.of('http').deal('bob', 'secret');
  await dealer.of('http').deal('ada', 'ace');
  expect(await next()).toBe('event: result\ndata: {"result":"ace"}\n\n');
  await dealer.of('http').deal('ada', 'bust');
  const thrown = { error: { code: 'Thrown', message: 'bust', outcome: 'definite', details: { name: 'RangeError' } } };
  expect([await next(), await next()]).toEqual([`event: error\ndata: ${JSON.stringify(thrown)}\n\n`, undefined]);

  const brief = await overHttp('key=http&name=of&args=["bob"]&durationMs=50', tokenOf('bob', { queries: ['of'] }));
  expect(await brief.text()).toBe('event: result\ndata: {"result":"secret"}\n\n');
  const wrong = ['name=hand', 'name=of', 'name=hand&args=[', 'name=hand&args=1', 'name=hand&args=[1e-400]'];
  const answers = await Promise.all(wrong.map((query) => overHttp(`key=http&${query}`)));
  expect(answers.map(({ status }) => status)).toEqual([422, 403, 400, 400, 422]);

  const open = await overHttp('key=http&name=hand', tokenOf('eve'));
  await operator.admin.tokens.revoke('eve');
  expect(await open.text()).toMatch(/"none"\}\n\nevent: error\ndata: \{"error":\{"code":"Unauthorized"/);
});
