import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort, freePorts, until } from '@flotilla/fleet';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { connect as connectFromWeb } from '../src/client.js';
import { connect, createTokenKey, serve, signToken } from '../src/index.js';

describe('serve and connect', () => {
  let folder: string;
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'flotilla-serve-'));
  });
  afterEach(() => rm(folder, { recursive: true, force: true }));

  test('a server inside this program, a client, and the same data after a restart', async () => {
    const listen = `ws://127.0.0.1:${await freePort()}`;
    const first = await serve({ folder, listen, numGroups: 2 });
    const client = await connect(listen);
    await client.put('greeting', 'hello');
    await client.close();
    await first.stop();
    await using second = await serve({ folder, listen });
    await second.ready({ timeoutMs: 60_000 });
    await using again = await connect([listen]);
    expect((await again.get('greeting'))?.text()).toBe('hello');
    expect(second.node.status().clusterId).toBe(again.clusterId);
  });

  test.each(['ready', 'client'] as const)('%s takes a signal, or a signal and a timeout', async (name) => {
    const [listen = '', absent = ''] = (await freePorts(2)).map((port) => `ws://127.0.0.1:${port}`);
    await using waiting = await serve({ folder, listen, seeds: [listen, absent] });
    const signal = AbortSignal.abort();
    const given = [
      { timeoutMs: 1 },
      signal,
      { signal },
      { signal, timeoutMs: 1 },
      { timeoutMs: -1 },
      5_000,
      { signal: 1 },
    ];
    const codes = given.map((wait) => waiting[name](wait as never).catch(({ code }) => code));
    expect((await Promise.all(codes)).join(' ')).toBe(
      'Timeout Aborted Aborted Aborted InvalidArgument InvalidArgument InvalidArgument',
    );
  });

  test('clientConnectionsMax limits the visitors of a listener for pages, and leaves room for the application', async () => {
    const [listen, pages] = [`ws://127.0.0.1:${await freePort()}`, `ws://127.0.0.1:${await freePort()}`];
    await expect(serve({ folder, listen, clientConnectionsMax: 0 })).rejects.toThrow('clientConnectionsMax');
    await using _server = await serve({ folder, listen, listenPages: [pages], numGroups: 1, clientConnectionsMax: 2 });
    await using db = await connect(listen);
    const { privateKey, publicKey } = await createTokenKey();
    await db.admin.tokens.addKey(publicKey);
    const token = await signToken(privateKey, {
      subject: 'ada',
      grants: [{ keyspace: 0, prefix: '', allow: ['read'] }],
    });
    await using _visitor = await connect(pages, { token });
    await expect(connect(pages, { token, connectTimeoutMs: 300 })).rejects.toMatchObject({ code: 'Unreachable' });
    await using _application = await connect(listen);
  });

  test('the rebalancer takes the settings and the parts that the program gives', async () => {
    const listen = `ws://127.0.0.1:${await freePort()}`;
    const read = async () => [{ node: 1, labels: [], hears: [], cpu: 0.6, groups: [] }];
    await using server = await serve({
      folder,
      listen,
      numGroups: 1,
      rebalanceBusyPercent: 50,
      rebalanceBusyMovesMax: 0,
      rebalancerParts: (parts) => ({ ...parts, loads: { read } }),
    });
    await until('the level of a new cluster', () => server.node.status().clusterLevel !== 1);
    expect((await server.node.rebalance()).remark).toBe(
      'node 1 uses more than 50 % of its processor, so nothing moves',
    );
    const family = [...server.node.metrics].find(
      ({ name }) => name === 'flotilla_rebalancer_back_pressure_sweeps_total',
    );
    expect(family?.samples[0]?.value).toBeGreaterThan(0);
  });

  test('a listener for pages takes clients with a token at any path, and is not advertised', async () => {
    const [listen, listenPages] = [`ws://127.0.0.1:${await freePort()}`, `ws://127.0.0.1:${await freePort()}`];
    await using server = await serve({ folder, listen, listenPages, numGroups: 1 });
    await using admin = await connect(listen);
    const { privateKey, publicKey } = await createTokenKey();
    await admin.admin.tokens.addKey(publicKey);
    const token = await signToken(privateKey, { subject: 'ada', grants: [{ prefix: 'ada/', allow: ['write'] }] });
    for (const connectTo of [connect, connectFromWeb]) {
      await using ada = await connectTo(`${listenPages}/mounted`, { token });
      await ada.put('ada/large', new Uint8Array(100_000));
      await expect(ada.get('ada/large')).rejects.toThrow('PermissionDenied');
      await expect(connectTo(listenPages)).rejects.toThrow(/Unauthorized.*asks for a token/);
    }
    expect(server.node.addresses).toEqual([listen]);
  });

  test('three servers in one program found one cluster', async () => {
    const seeds = [await freePort(), await freePort(), await freePort()].map((port) => `ws://127.0.0.1:${port}`);
    const servers = await Promise.all(
      seeds.map((listen, at) => serve({ folder: join(folder, `${at}`), listen, seeds, numGroups: 2 })),
    );
    await Promise.all(servers.map((server) => server.ready()));
    expect(new Set(servers.map(({ node }) => node.clusterId)).size).toBe(1);
    await Promise.all(servers.map((server) => server.stop()));
  });

  test('with http, a server answers health checks and metrics until it stops', async () => {
    const [listen, http] = [`ws://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
    await expect(serve({ folder, listen, allowedHosts: ['a.example'] })).rejects.toThrow('needs the option http');
    await expect(serve({ folder, listen, http: listen })).rejects.toThrow('must be a URL such as http://');
    await using server = await serve({
      folder,
      listen,
      seeds: listen,
      founders: 1,
      advertise: listen,
      http,
      numGroups: 1,
    });
    await server.ready();
    expect(await (await fetch(`${http}/status`)).json()).toMatchObject({ http, lifecycle: 'ready' });
    expect(await (await fetch(`${http}/metrics`)).text()).toContain('flotilla_node_info');
    await server.stop();
    await expect(fetch(`${http}/livez`)).rejects.toThrow('fetch failed');
  });

  test.each([{ historyVersions: 100 }, { historyBytes: 65_536 }])('%o shortens the history', async (history) => {
    const listen = `ws://127.0.0.1:${await freePort()}`;
    await using server = await serve({ folder, listen, numGroups: 1, ...history });
    const db = await server.client();
    const { revision } = await db.put('key', 'first');
    await Promise.all(Array.from({ length: 250 }, () => db.put('key', new Uint8Array(1_000))));
    const readFirst = () => db.get('key', { revision }).catch((error: unknown) => error);
    await expect.poll(readFirst, { timeout: 10_000 }).toMatchObject({ code: 'Compacted' });
  });

  test('a misspelt option of connect is refused, and names the right ones', async () => {
    const refusal = {
      code: 'InvalidConfig',
      message: expect.stringMatching(/timeoutMs: unknown option; .*requestTimeoutMs/),
    };
    await expect(connect('ws://127.0.0.1:1', { timeoutMs: 5 } as never)).rejects.toMatchObject(refusal);
  });

  test('bad options are refused before the folder is touched', async () => {
    const listen = 'ws://127.0.0.1:1';
    await expect(serve({ folder, listen, numGroups: 0 })).rejects.toMatchObject({ code: 'InvalidConfig' });
    await expect(serve({ folder, listen, historyBytes: 0 })).rejects.toThrow('must be an integer ≥ 65536, got 0');
    await expect(serve({ folder, listen, numGruops: 1 } as never)).rejects.toThrow('numGruops');
    await expect(serve({ folder, listen: 'wss://127.0.0.1:1' })).rejects.toMatchObject({ code: 'InvalidConfig' });
  });
});
