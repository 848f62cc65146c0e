import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { Fleet, freePorts, Server, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { createTokenKey, signToken, type TokenKeyPair, type TokenOptions } from '@flotilla/tokens';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect } from './harness/client.js';
import { commandsOf, DocumentedShell } from './harness/documented-shell.js';
import { NGINX, startNginx } from './harness/nginx.js';
import { run } from './harness/program.js';
import { schemathesis } from './harness/schemathesis.js';

let folder: TemporaryFolder;
let servers: Fleet;
let keys: TokenKeyPair;
/** The addresses of the listeners for pages. */
let pages: string[];

const ALL = [{ keyspace: 0, prefix: '', allow: ['read', 'write', 'lock'] }] as const;
const bearer = async (subject: string, limits: TokenOptions['limits'] = {}): Promise<string> =>
  `Bearer ${await signToken(keys.privateKey, { subject, grants: ALL, limits, ttlMs: 3_600_000 })}`;

beforeAll(async () => {
  [folder, keys] = await Promise.all([temporaryFolder(), createTokenKey()]);
  pages = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`);
  servers = await Fleet.start(join(folder.path, 'cluster'), {
    groups: 2,
    settings: { httpApi: 'local' },
    perServer: (number) => ({ listenPages: [pages[number - 1]?.replace('http', 'ws')] }),
  });
  await until('level 3', async () => (await servers.statuses()).every(({ clusterLevel = 0 }) => clusterLevel >= 3));
  await using admin = await connect(servers.endpoints);
  await admin.client.admin.tokens.addKey(keys.publicKey);
  const headers = { authorization: await bearer('first') };
  for (const page of pages) await until('the key', async () => (await fetch(`${page}/v1/range?key=a`, { headers })).ok);
});
afterAll(async () => {
  for (const resource of [servers, folder]) await resource?.[Symbol.asyncDispose]();
});

test('the commands of docs/reference/http.md do what the page says', async () => {
  await using shell = await DocumentedShell.open(folder.path);
  const commands = (await commandsOf('reference/http.md'))
    .join('')
    .replace('http://127.0.0.1:7201', servers.list[2]?.http ?? '');
  const { code, said } = await shell.type(`export FLOTILLA_ENDPOINTS=${servers.endpoints.join()}\n${commands}`);
  expect(code, said).toBe(0);
  expect(said.match(/(?<="code":")\w+/g), said).toEqual(['ConditionFailed', 'PermissionDenied']);
  expect(said).toMatch(/"value":70.*"value":1}\n{"value":1}.*"released":true.*event: put.*Barbara.*Grace/s);
});

test('a listener for pages needs a token, and serves nothing but the API', async () => {
  for (const page of pages) {
    // The later requests reuse the connection, on which this body was never read.
    expect((await fetch(`${page}/v1/kv/a`, { method: 'PUT', body: new Uint8Array(300_000) })).status).toBe(401);
    expect((await fetch(`${page}/v1/kv/a`)).status).toBe(401);
    expect((await fetch(`${page}/metrics`)).status).toBe(404);
  }
});

test('a listener for pages ignores an offer of h2c, and takes a whole URL, a long key and the path of a proxy', async () => {
  const headers = { authorization: await bearer('java') };
  const offer = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': 'AAMAAABk' };
  const key = `/a//v1/kv/${'%C3%A4'.repeat(1_500)}/readyz`;
  for (const page of pages) {
    const path = `${page}/api/v1/db/v1/kv/${key}`;
    const request = httpRequest(page, {
      method: 'PUT',
      path,
      headers: { ...headers, ...offer, expect: '100-continue' },
    });
    request.on('continue', () => request.end(page));
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    expect(response.resume().statusCode).toBe(200);
    expect(await (await fetch(`${page}/v1/kv?key=${key}`, { headers })).text()).toBe(page);
    expect(await (await fetch(`${page}/db/v1/openapi.json`)).json()).toMatchObject({ servers: [{ url: '/db' }] });
    expect(await (await fetch(`${page}/db/readyz`)).text()).toBe('ok\n');
  }
  const metrics = await (await fetch(`${servers.list[0]?.http}/metrics`)).text();
  expect(metrics).toMatch(/^flotilla_http_requests_total{route="put",status="200"} [1-9]/m);
});

test("behind the manual's nginx, a rolling restart fails no request and loses no event", async (context) => {
  context.skip(NGINX === undefined, 'nginx is not installed');
  const [port = 0] = await freePorts(1);
  await using nginx = await startNginx(folder.path, port, pages);
  const headers = { authorization: await bearer('proxied', { writesPerSecond: Infinity }) };
  const call = (method: string, path: string, body: string | null = null): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}/flotilla/v1${path}`, { method, headers, body });
  await nginx.until('nginx listens', async () => (await call('GET', '/readyz').catch(() => undefined))?.ok === true);
  const socket = new WebSocket(`ws://127.0.0.1:${port}/flotilla`, 'flotilla.1');
  await once(socket, 'open');
  socket.close();

  const key = 'https://x.example//count';
  let { cursor } = (await (await call('GET', `/range?key=${key}`)).json()) as { cursor: string };
  let events = 0;
  const follow = async (durationMs: number): Promise<void> => {
    const text = await (await call('GET', `/watch?key=${key}&cursor=${cursor}&durationMs=${durationMs}`)).text();
    expect(text).not.toContain('error');
    events += text.split('event: put').length - 1;
    cursor = text.match(/(?<=^id: ).*/gm)?.at(-1) ?? cursor;
  };
  const { lock } = (await (await call('POST', '/lock/proxied?ttlMs=300000')).json()) as { lock: string };
  // So many that one of them is sent on from server to server in the order of the restart.
  const waiters = Array.from({ length: 9 }, () => call('POST', '/lock/proxied?waitMs=300000&shared=true'));
  const endlessStream = follow(300_000);
  const answers: string[] = [];
  const done = new AbortController();
  const writers = Array.from({ length: 4 }, async () => {
    while (!done.signal.aborted) answers.push(await (await call('POST', `/add/${key}`, '1')).text());
  });
  await until('the first writes', () => answers.length > 20);
  for (const server of servers.list) {
    expect(await server.stop()).toMatchObject({ code: 0 });
    await server.start();
    await server.ready();
  }
  done.abort();
  await Promise.all([...writers, endlessStream, call('POST', `/release/${lock}`)]);
  expect(
    answers.filter((answer) => !answer.startsWith('{"value":')),
    // Refused connections are expected, and there are enough of them to hide the cause.
    nginx.output.replaceAll(/.*Connection refused.*\n/g, '').slice(-4_000),
  ).toEqual([]);
  expect((await Promise.all(waiters)).map(({ status }) => status)).toEqual(waiters.map(() => 200));
  await until('all events', () => follow(300).then(() => events >= answers.length));
  expect(events).toBe(answers.length);
});

test('a watch whose caller has gone no longer counts, and a body without a length has a limit', async () => {
  const headers = { authorization: await bearer('leaver', { watches: 1 }) };
  for (const url of [...pages, ...servers.list.map(({ http }) => http)]) {
    await until('a free watch', async () => {
      const response = await fetch(`${url}/v1/watch?key=a`, { headers });
      await response.body?.cancel();
      return response.ok;
    });
    const body = new Blob([new Uint8Array(1_100_000)]).stream();
    const request = { method: 'PUT', headers, body, duplex: 'half' };
    expect((await fetch(`${url}/v1/kv/a`, request)).status).toBe(413);
  }
});

test('requests with an Idempotency-Key are applied once while their server is killed', async () => {
  const add = async (server: number, key: number): Promise<string> => {
    // Schemathesis may have used short keys such as 0 on this cluster, for other requests.
    const request = { method: 'POST', body: '1', headers: { 'idempotency-key': `killed-${key}` } };
    const response = await fetch(`${servers.list[server]?.http}/v1/add/once`, request).catch(() => undefined);
    return response?.ok === true ? response.text().catch(() => '') : '';
  };
  const first = Array.from({ length: 100 }, (_, key) => add(0, key));
  await Promise.race(first);
  await servers.list[0]?.kill();
  const repeats = await Promise.all(
    first.map((_, key) => until('an answer', async () => (await add(1, key)) || false)),
  );
  for (const [key, answer] of (await Promise.all(first)).entries()) expect([repeats[key], '']).toContain(answer);
  expect(await (await fetch(`${servers.list[2]?.http}/v1/kv/once`)).text()).toBe('100');
  await servers.list[0]?.start();
  await servers.list[0]?.ready();
});

test('after a restore that keeps the tokens, they work and revoked ones stay revoked', async () => {
  const tokens = [await bearer('kept'), await bearer('revoked')];
  await using admin = await connect(servers.endpoints);
  await admin.client.admin.tokens.revoke('revoked');
  const file = join(folder.path, 'backup');
  expect(await run(['backup', file, `--endpoints=${servers.endpoints.join()}`])).toMatchObject({ code: 0 });
  const settings = { httpApi: 'token' };
  await using server = new Server({ folder: join(folder.path, 'restored'), ports: await freePorts(2), settings });
  expect((await run(['restore', file, '--data-folder', server.data, '--keep-tokens'])).stdout).toContain(
    'revoked subjects: 1',
  );
  await server.start();
  await server.ready();
  const reads = tokens.map((authorization) => fetch(`${server.http}/v1/range?key=a`, { headers: { authorization } }));
  expect((await Promise.all(reads)).map(({ status }) => status)).toEqual([200, 401]);
});

if (process.env['FLOTILLA_FULL'] === '1') {
  test.for(['with a token', 'from this machine'])(
    'Schemathesis finds no fault %s',
    { timeout: 900_000 },
    async (how) => {
      const [url, flags] =
        how === 'with a token'
          ? [pages[1], ['--header', `Authorization: ${await bearer('schemathesis')}`]]
          : [servers.list[2]?.http, []];
      const { code, output } = await schemathesis(url as string, folder.path, flags);
      expect(code, output).toBe(0);
      console.info(output.slice(output.indexOf('SUMMARY')));
    },
  );
}
