import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FlotillaClient } from '@flotilla/client';
import { Fleet, type ServerStatus, type Settings, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Transport } from '@flotilla/transport';
import { quicTransport } from '@flotilla/transport-quic';
import { webSocketTransport } from '@flotilla/transport-ws';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Certificates, tlsOf, type TlsSettings } from './harness/certificates.js';
import { loadEachTest } from './harness/counters.js';

/** Makes the native QUIC library appear not to be installed. */
const WITHOUT_LIBRARY = `
import { registerHooks } from 'node:module';
registerHooks({
  resolve(specifier, context, next) {
    if (!specifier.startsWith('@currentspace/')) return next(specifier, context);
    throw Object.assign(new Error('Cannot find package ' + specifier), { code: 'ERR_MODULE_NOT_FOUND' });
  },
});
`;

describe('a cluster with QUIC between some of its nodes, and WebSocket to one that has no QUIC', () => {
  let folder: TemporaryFolder;
  let certificates: Certificates;
  let ofNode: TlsSettings[];
  let servers: Fleet;
  let transports: Transport[];
  let client: FlotillaClient;

  beforeAll(async () => {
    folder = await temporaryFolder();
    certificates = await Certificates.make(join(folder.path, 'certificates'));
    ofNode = await Promise.all([1, 2, 3].map((nodeId) => certificates.node(`node-${nodeId}`, { nodeId })));
    const hook = join(folder.path, 'without-library.mjs');
    await writeFile(hook, WITHOUT_LIBRARY);
    servers = await Fleet.start(join(folder.path, 'cluster'), {
      count: 1,
      groups: 4,
      perServer: () => ({ ...ofNode[0] }),
      nodeFlags: ['--import', hook],
    });
    // They join over the first node's WebSocket. That node cannot dial them, so they must dial it.
    for (const number of [2, 3]) {
      const settings = (port: number): Settings => ({ ...ofNode[number - 1], listen: [`quic://127.0.0.1:${port}`] });
      const server = await servers.add(`node-${number}`, settings);
      server.nodeFlags = [];
      server.start();
    }
    await servers.settled();
    const tls = await tlsOf(await certificates.client('application'));
    const options = { runtime: systemRuntime, tls };
    transports = [webSocketTransport(options), quicTransport(options)];
    client = await FlotillaClient.connect({
      endpoints: servers.list.map(({ listen }, index) => (index === 0 ? listen : listen.replace('wss:', 'quic:'))),
      transports,
      runtime: systemRuntime,
      requestTimeoutMs: 60_000,
    });
  });
  afterAll(async () => {
    await client?.close();
    await Promise.all((transports ?? []).map((transport) => transport.close()));
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });
  const load = loadEachTest(8, () => ({ client, servers }));

  /** Schemes of the links between 1 and 2, 1 and 3, 2 and 3. */
  const links = async (): Promise<string> => {
    const [one, two] = await Promise.all([servers.at(1).status(), servers.at(2).status()]);
    const scheme = (from: ServerStatus, to: number): string | undefined =>
      from.peers.find(({ id }) => id === to)?.address?.split(':')[0];
    return [scheme(one, 2), scheme(one, 3), scheme(two, 3)].join();
  };
  const linkedBy = async (...schemes: string[]): Promise<void> => {
    await until(`they are linked by ${schemes.join(' or ')}`, async () => schemes.includes(await links()));
  };

  test('two peers choose a transport that both support', async () => {
    await linkedBy('wss,wss,quic');
  });

  test('a node with links of both kinds is killed under load, and reconnects over the same transports', async () => {
    await servers.at(2).kill();
    await load.goesOn();
    servers.at(2).start();
    await servers.settled();
    await linkedBy('wss,wss,quic');
  });

  test('a node that switches to WebSocket is reached over it, and over either transport if it listens on both', async () => {
    const server = servers.at(3);
    const { port } = new URL(server.listen);
    const [quic, wss] = [`quic://127.0.0.1:${port}`, `wss://127.0.0.1:${port}`];
    await server.stop();
    server.start({ listen: [wss] });
    await servers.settled();
    // If the third node dials first, it uses the transport that the second one listens on.
    await linkedBy('wss,wss,wss', 'wss,wss,quic');
    await load.goesOn();
    await server.stop();
    server.start({ listen: [quic, wss] });
    await servers.settled();
    await linkedBy('wss,wss,wss', 'wss,wss,quic');
    expect((await server.status()).addresses).toEqual([quic, wss]);
    await load.goesOn();
    await server.stop();
    server.start({ listen: [quic] });
    await servers.settled();
    await linkedBy('wss,wss,quic');
  });

  test('a node without QUIC joins, although it cannot dial its first seed', async () => {
    const server = await servers.add('node-4', {
      ...(await certificates.node('node-4', { nodeId: 4 })),
      voter: false,
    });
    server.start({ seeds: [servers.at(2).listen.replace('wss:', 'quic:'), servers.at(1).listen] });
    await server.ready();
    expect((await server.status()).peers.find(({ id }) => id === 1)?.address).toMatch(/^wss:/);
    await load.goesOn();
    await server.stop();
    servers.list.pop();
    await client.admin.members.remove(4);
  });
});
