import { join } from 'node:path';
import { Fleet, temporaryFolder, until } from '@flotilla/fleet';
import { startUdpProxy } from '@flotilla/udp-proxy';
import { expect, test } from 'vitest';
import { Certificates, tlsOf } from './harness/certificates.js';
import { connect } from './harness/client.js';

const hostname = '127.0.0.1';

test('servers and clients change to wss: when the network begins to drop long UDP packets, and servers return later', async () => {
  await using folder = await temporaryFolder();
  await using stack = new AsyncDisposableStack();
  const proxies = await Promise.all([1, 2, 3].map(() => startUdpProxy({ target: { hostname, port: 0 } })));
  for (const proxy of proxies) stack.defer(() => proxy.close());
  const endpoints = proxies.map(({ address }) => `quic://${hostname}:${address.port}`);
  const certificates = await Certificates.make(join(folder.path, 'certificates'));
  const ofNode = await Promise.all([1, 2, 3].map((nodeId) => certificates.node(`node-${nodeId}`, { nodeId })));
  await using servers = await Fleet.start(folder.path, {
    groups: 1,
    perServer: (number, port) => {
      proxies[number - 1]?.retarget({ hostname, port });
      const wss = `wss://${hostname}:${port}`;
      const advertise = [endpoints[number - 1] as string, wss];
      return { ...ofNode[number - 1], listen: [`quic://${hostname}:${port}`, wss], advertise };
    },
  });
  await servers.caughtUp();
  await using connected = await connect(endpoints, { tls: await tlsOf(await certificates.client('person')) });
  const { client } = connected;
  const watch = client.watch('document');
  await watch.started;

  const limitPackets = (packetBytesMax: number) => {
    for (const proxy of proxies)
      for (const direction of ['to-target', 'to-client'] as const) proxy.setConditions(direction, { packetBytesMax });
  };
  const areAllQuic = async () =>
    (await servers.statuses()).every(({ peers }) => peers.every(({ address }) => address?.startsWith('quic:')));
  await until('all links are QUIC', areAllQuic);

  // Keep-alive still passes, so the connections seem healthy.
  limitPackets(600);
  await client.put('document', 'x'.repeat(5_000), { timeoutMs: 30_000 });
  expect((await watch[Symbol.asyncIterator]().next()).value?.events).toHaveLength(1);
  expect(await areAllQuic()).toBe(false);

  limitPackets(Infinity);
  await until('all links are QUIC again', areAllQuic);
  await client.put('document', 'y'.repeat(5_000));
});
