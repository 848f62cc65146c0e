import vm from 'node:vm';
import { join } from 'node:path';
import { Fleet, freePort, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { createTokenKey, signToken } from '@flotilla/tokens';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Certificates, tlsOf } from './harness/certificates.js';
import { connect, type TestClient } from './harness/client.js';
import { countingProxy } from './isolate/counting-proxy.js';
import { bundleWorker, Workerd } from './isolate/workerd.js';
import type worker from './isolate/worker.js';

describe('a client in an isolate that has only fetch and WebSocket', () => {
  let folder: TemporaryFolder;
  let servers: Fleet;
  let connected: TestClient;
  let workerd: Workerd;

  beforeAll(async () => {
    folder = await temporaryFolder();
    servers = await Fleet.start(join(folder.path, 'cluster'), { groups: 4, settings: { httpApi: 'token' } });
    connected = await connect(servers.endpoints);
    workerd = await Workerd.start(join(folder.path, 'workerd'), servers.endpoints);
  });
  afterAll(async () => {
    await workerd?.[Symbol.asyncDispose]();
    await connected?.[Symbol.asyncDispose]();
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  const ask = async (method: string, path: string, body?: string): Promise<{ status: number; text: string }> => {
    const response = await fetch(`${workerd.url}${path}`, {
      method,
      ...(body === undefined ? {} : { body }),
      signal: AbortSignal.timeout(40_000),
    });
    return { status: response.status, text: await response.text() };
  };

  test('puts, gets, scans and deletes keys, which it shares with other clients', async () => {
    for (let place = 0; place < 20; place++) {
      expect(await ask('PUT', `/keys/isolate/${place}`, `value ${place}`)).toMatchObject({ status: 200 });
    }
    expect((await connected.client.get('isolate/7'))?.text()).toBe('value 7');
    expect(await ask('GET', '/count/isolate/')).toEqual({ status: 200, text: '{"count":20}' });
    await connected.client.put('isolate/7', 'of another');
    expect(await ask('GET', '/keys/isolate/7')).toEqual({ status: 200, text: 'of another' });
    expect(await ask('DELETE', '/keys/isolate/7')).toEqual({ status: 200, text: '{"deleted":1}' });
    expect(await ask('GET', '/keys/isolate/7')).toMatchObject({ status: 404 });
  });

  test('writes and reads a value of 1 MiB', async () => {
    const value = 'ä'.repeat(524_288);
    expect(await ask('PUT', '/keys/large', value)).toMatchObject({ status: 200 });
    expect((await ask('GET', '/keys/large')).text === value).toBe(true);
  });

  test('concurrent requests do not interfere', async () => {
    const answers = await Promise.all(
      Array.from({ length: 40 }, async (_, place) => await ask('PUT', `/keys/at-once/${place}`, String(place))),
    );
    expect(answers.map(({ status }) => status)).toEqual(answers.map(() => 200));
    expect(await connected.client.range({ prefix: 'at-once/' }, { countOnly: true })).toMatchObject({ count: 40 });
  });

  test('watches a key', async () => {
    const next = ask('GET', '/next/watched-key');
    await until('the watch has begun', async () => await connected.client.get('watched-key/watched'));
    await connected.client.put('watched-key', 'seen');
    expect(await next).toEqual({ status: 200, text: 'seen' });
  });

  test('a client in a Durable Object serves sequential and concurrent requests', async () => {
    for (let place = 0; place < 5; place++) {
      expect(await ask('PUT', `/kept/keys/kept/${place}`, String(place))).toMatchObject({ status: 200 });
    }
    const answers = await Promise.all(
      Array.from({ length: 20 }, async (_, place) => await ask('GET', `/kept/keys/kept/${place % 5}`)),
    );
    expect(answers.map(({ text }) => text)).toEqual(answers.map((_, place) => String(place % 5)));
  });

  test('finds the new leader after the old one is killed', async () => {
    const put = await ask('PUT', '/kept/keys/followed', 'before');
    const { group } = JSON.parse(put.text) as { readonly group: number };
    const killed = await servers.leaderOf(group);
    await killed.kill();
    expect(await ask('PUT', '/kept/keys/followed', 'after')).toMatchObject({ status: 200 });
    expect(await ask('GET', '/keys/followed')).toEqual({ status: 200, text: 'after' });
    killed.start();
    await servers.settled();
  });

  test('with a token, one get is one request, also to a server that does not lead the key', async () => {
    const { privateKey, publicKey } = await createTokenKey();
    await connected.client.admin.tokens.addKey(publicKey);
    const token = await signToken(privateKey, { subject: 'edge', grants: [{ prefix: 'flags/', allow: ['read'] }] });
    const leader = await servers.leaderOf((await connected.client.put('flags/dark', 'on')).group);
    await using proxy = await countingProxy(servers.at(leader === servers.at(1) ? 2 : 1).http);
    await using edge = await Workerd.start(join(folder.path, 'edge'), [proxy.url], { token });
    const got = await fetch(`${edge.url}/v1/kv/flags/dark`);
    expect([got.status, await got.text()]).toEqual([200, 'on']);
    expect(proxy.requests).toEqual(['GET /v1/kv/flags/dark']);
    expect((await fetch(`${edge.url}/v1/kv/secret`)).status).toBe(403);
  });

  test('reports an unreachable cluster without crashing the isolate', async () => {
    const port = await freePort();
    await using lost = await Workerd.start(join(folder.path, 'lost'), [`ws://127.0.0.1:${port}`], { timeoutMs: 1_000 });
    for (const path of ['/keys/a', '/kept/keys/a']) {
      const response = await fetch(`${lost.url}${path}`, { signal: AbortSignal.timeout(40_000) });
      expect(response.status).toBe(503);
      expect(await response.json()).toMatchObject({ code: 'Unreachable', outcome: 'definite' });
    }
    expect((await fetch(lost.url)).status).toBe(200);
  });

  test('authenticates with a certificate or a token, and is refused without both', async () => {
    const certificates = await Certificates.make(join(folder.path, 'certificates'));
    const port = await freePort();
    // By host name, since workerd ignores IP addresses in certificates. Authentication needs TLS.
    const page = `wss://localhost:${port}`;
    const ofNode = await certificates.node('node-1', { more: ['--host', 'localhost'] });
    await using certified = await Fleet.start(join(folder.path, 'certified'), {
      count: 1,
      groups: 2,
      settings: { ...ofNode, listenPages: [`wss://127.0.0.1:${port}`] },
    });
    const { ca, cert, key } = await tlsOf(await certificates.client('edge'));
    const authority = String(ca);
    await using proven = await Workerd.start(join(folder.path, 'proven'), [page], {
      authority,
      certificate: cert,
      key,
    });
    const put = await fetch(`${proven.url}/keys/proven`, { method: 'PUT', body: 'x' });
    expect([put.status, await put.text()]).toEqual([200, expect.stringContaining('revision')]);
    const { privateKey, publicKey } = await createTokenKey();
    await using admin = await connect(certified.endpoints, { tls: { ca, cert, key } });
    await admin.client.admin.tokens.addKey(publicKey);
    const token = await signToken(privateKey, { subject: 'edge', grants: [{ prefix: 'proven', allow: ['read'] }] });
    await using holder = await Workerd.start(join(folder.path, 'holder'), [`${page}/mounted`], { authority, token });
    expect(await (await fetch(`${holder.url}/keys/proven`)).text()).toBe('x');
    await using stranger = await Workerd.start(join(folder.path, 'stranger'), [page], { authority });
    const refused = await fetch(`${stranger.url}/keys/proven`);
    expect(refused.status).toBe(503);
    expect(await refused.json()).toEqual({ code: 'Unauthorized', outcome: 'definite' });
  });

  test('the same script runs in a context that has ECMAScript and the web’s globals only', async () => {
    const names = [
      'AbortController AbortSignal DOMException Event EventTarget MessageChannel Request Response TextDecoder TextEncoder',
      'URL WebSocket crypto performance queueMicrotask setTimeout clearTimeout',
      // Part of ECMAScript, but passed in because this WebSocket delivers objects of its own realm.
      'ArrayBuffer Uint8Array',
    ].flatMap((line) => line.split(' '));
    const globals = Object.fromEntries(names.map((name) => [name, (globalThis as Record<string, unknown>)[name]]));
    const context = vm.createContext(globals);
    vm.runInContext(await bundleWorker('iife'), context);
    const { default: bare } = (context as { worker?: { default: typeof worker } }).worker ?? { default: undefined };
    const environment = { ENDPOINTS: servers.endpoints.join(','), TIMEOUT_MS: '30000' };
    const put = await bare?.fetch(new Request('http://bare/keys/bare', { method: 'PUT', body: 'x' }), environment);
    expect([put?.status, await put?.text()]).toEqual([200, expect.stringContaining('revision')]);
    const got = await bare?.fetch(new Request('http://bare/keys/bare'), environment);
    expect([got?.status, await got?.text()]).toEqual([200, 'x']);
  });
});
