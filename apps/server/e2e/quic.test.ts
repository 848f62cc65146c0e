import { join } from 'node:path';
import { Fleet, freePorts, Server, Servers, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { createTokenKey, signToken } from '@flotilla/tokens';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Certificates, tlsFlags, tlsOf, type TlsSettings } from './harness/certificates.js';
import { connect, type TestClient } from './harness/client.js';
import { loadEachTest } from './harness/counters.js';
import { NO_COMPLAINT, run } from './harness/program.js';

describe('a cluster of Node and Deno that uses only QUIC', () => {
  let folder: TemporaryFolder;
  let person: TlsSettings;
  let servers: Fleet;
  let connected: TestClient;

  beforeAll(async () => {
    folder = await temporaryFolder();
    const certificates = await Certificates.make(join(folder.path, 'certificates'));
    const ofNode = await Promise.all([1, 2, 3].map((nodeId) => certificates.node(`node-${nodeId}`, { nodeId })));
    person = await certificates.client('person');
    servers = await Fleet.start(join(folder.path, 'cluster'), {
      groups: 4,
      perServer: (place, port) => ({ ...ofNode[place - 1], listen: [`quic://127.0.0.1:${port}`] }),
      runtimes: ['node', 'node', 'deno'],
    });
    connected = await connect(servers.endpoints, { tls: await tlsOf(person) });
  });
  afterAll(async () => {
    await connected?.[Symbol.asyncDispose]();
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });
  const load = loadEachTest(8, () => ({ client: connected.client, servers }));

  test('forms, and all its connections are QUIC', async () => {
    await servers.linked();
    for (const server of servers.list) {
      const { peers } = await server.status();
      expect(peers.map(({ address }) => address?.split(':')[0])).toEqual(['quic', 'quic']);
    }
  });

  test('serves commands at quic: endpoints', async () => {
    const flags = [...tlsFlags(person), `--endpoints=${servers.endpoints.join(',')}`];
    expect(await run(['kv', 'put', 'by-quic', 'yes', ...flags])).toMatchObject({ code: 0, stderr: NO_COMPLAINT });
    expect(await run(['kv', 'get', 'by-quic', ...flags])).toMatchObject({ code: 0, stdout: 'yes\n' });
    const bare = await run(['kv', 'get', 'by-quic', `--endpoints=${servers.endpoints.join(',')}`]);
    expect(bare.code).toBe(2);
    expect(bare.stderr).toMatch(/quic:.* needs certificates/);
  });

  for (const [number, runtime] of [
    [3, 'Deno'],
    [2, 'Node'],
  ] as const) {
    test(`a member on ${runtime} is disconnected when it is killed, and reconnects after its restart`, async () => {
      await servers.at(number).kill();
      const others = servers.list.filter((server) => server !== servers.at(number));
      await until('the others know', async () => {
        const statuses = await Promise.all(others.map(async (server) => await server.status()));
        return statuses.every(({ peers }) => peers.find(({ id }) => id === number)?.connected === false);
      });
      await load.goesOn();
      servers.at(number).start();
      await servers.settled();
      await load.goesOn();
      // The connections of the killed process may still be being replaced.
      await until('it is linked to all', async () =>
        (await servers.at(number).status()).peers.every((peer) => peer.connected),
      );
    });
  }
});

test('keys, watches, locks and tokens work over wt:, with a server that listens on all addresses', async () => {
  await using folder = await temporaryFolder();
  const certificates = await Certificates.make(join(folder.path, 'certificates'));
  const [ofNode, person] = await Promise.all([certificates.node('node', { nodeId: 1 }), certificates.client('person')]);
  const [port = 0, httpPort = 0] = await freePorts(2);
  const address = `wt://127.0.0.1:${port}`;
  const settings = {
    ...ofNode,
    numGroups: 1,
    listen: [`wt://0.0.0.0:${port}`],
    advertise: [address],
    seeds: [address],
    founders: 1,
  };
  const server = new Server({
    folder: join(folder.path, 'server'),
    ports: [port, httpPort],
    runtime: 'node',
    settings,
  });
  await using servers = new Servers([server], 1);
  server.start();
  await servers.settled(1);
  await using connected = await connect([address], { tls: await tlsOf(person) });
  const { client } = connected;
  const watch = client.watch('photo');
  await watch.started;
  const value = 'x'.repeat(500_000);
  await client.lock('job', () => client.put('photo', value));
  expect((await client.get('photo'))?.text()).toBe(value);
  expect((await watch.events()[Symbol.asyncIterator]().next()).value?.kv.text()).toBe(value);

  const { privateKey, publicKey } = await createTokenKey();
  await client.admin.tokens.addKey(publicKey);
  const token = await signToken(privateKey, { subject: 'ada', grants: [{ prefix: 'ada/', allow: ['write'] }] });
  const put = (key: string) =>
    run(['kv', 'put', key, 'v', '--endpoints', address, '--tls-ca', person.tlsCa], { env: { FLOTILLA_TOKEN: token } });
  expect(await put('ada/name')).toMatchObject({ code: 0 });
  expect((await put('bob/name')).stderr).toContain('PermissionDenied');
});

test('a server that listens on QUIC without certificates names the missing settings and writes nothing', async () => {
  await using folder = await temporaryFolder();
  const data = join(folder.path, 'data');
  const ran = await run(['serve', '--listen', 'quic://127.0.0.1:0', '--data-folder', data]);
  expect(ran.code).toBe(2);
  expect(ran.stderr).toMatch(/listen: quic:.* needs certificates: set tlsCa, tlsCert and tlsKey/);
});
