// A listener of the native library beyond loopback, on paths that are less kind.
import { createSocket, type RemoteInfo } from 'node:dgram';
import { once } from 'node:events';
import { networkInterfaces } from 'node:os';
import { startUdpProxy } from '@flotilla/udp-proxy';
import { beforeAll, expect, test } from 'vitest';
import type { QuicListener, QuicSession } from '../src/index.js';
import { makeCluster, type TestCluster } from './certificates.js';
import { connect, listen } from './patient-sessions.js';

/** The UDP payload that fits a tunnel of 1,280 bytes over IPv6. */
const TUNNEL_BYTES = 1_232;

/** Sends a stream. @returns the number of bytes that arrived */
async function transfer(from: QuicSession, to: QuicSession, bytes: number): Promise<number> {
  const writer = (await from.createUnidirectionalStream()).getWriter();
  const written = writer.write(new Uint8Array(bytes)).then(() => writer.close());
  const streams = to.incomingUnidirectionalStreams.getReader();
  const { value } = await streams.read();
  streams.releaseLock();
  const [{ byteLength }] = await Promise.all([new Response(value).arrayBuffer(), written]);
  return byteLength;
}

/** Registers the tests. */
export function pathTests(): void {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await makeCluster();
  });
  const listenOn = (hostname: string, port = 0): Promise<QuicListener> =>
    listen({ hostname, port, backend: 'library', tls: { cert: cluster.server.cert, key: cluster.server.key } });

  test('packets fit a tunnel, and a session outlives new ports of a NAT', async (context) => {
    context.skip(process.platform !== 'linux', 'the relay exists only on Linux');
    await using listener = await listenOn('0.0.0.0');
    await using proxy = await startUdpProxy({
      target: { hostname: '127.0.0.1', port: listener.address.port },
      conditions: { packetBytesMax: TUNNEL_BYTES },
    });
    await using client = connect(`quic://127.0.0.1:${proxy.address.port}`, {
      tls: { ca: cluster.authority.cert, serverName: 'node.flotilla' },
    });
    await client.ready;
    const server = (await listener[Symbol.asyncIterator]().next()).value as QuicSession;
    expect(server.remoteAddress?.hostname).toBe('127.0.0.1');
    for (let round = 0; round < 3; round++) {
      if (round > 0) proxy.rebind();
      expect(await transfer(client, server, 50_000)).toBe(50_000);
      expect(await transfer(server, client, 50_000)).toBe(50_000);
    }
    expect(proxy.counters('to-client').tooLong).toBe(0);
  });

  test('a WebTransport listener sends no long packets on loopback either, since they end the sessions of Chromium', async (context) => {
    context.skip(process.platform !== 'linux', 'the relay exists only on Linux');
    const tls = { cert: cluster.server.cert, key: cluster.server.key };
    await using listener = await listen({ mode: 'webtransport', hostname: '127.0.0.1', backend: 'library', tls });
    await using proxy = await startUdpProxy({ target: listener.address, conditions: { packetBytesMax: TUNNEL_BYTES } });
    await using client = connect(`https://127.0.0.1:${proxy.address.port}/`, {
      tls: { ca: cluster.authority.cert, serverName: 'node.flotilla' },
    });
    await client.ready;
    const server = (await listener[Symbol.asyncIterator]().next()).value as QuicSession;
    expect(await transfer(server, client, 50_000)).toBe(50_000);
    expect(proxy.counters('to-client').tooLong).toBe(0);
  });

  test('a listener on 0.0.0.0 answers from the address at which it was called', async (context) => {
    context.skip(process.platform !== 'linux', 'the relay exists only on Linux');
    await using listener = await listenOn('0.0.0.0');
    // The route back to this caller starts at 127.0.0.1, whatever address it calls.
    const caller = createSocket('udp4').bind(0, '127.0.0.1');
    context.onTestFinished(() => void caller.close());
    // An Initial packet of version 1 with a connection id of 20 bytes. Its content is not read before the Retry.
    const initial = Buffer.concat([Buffer.of(0xc0, 0, 0, 0, 1, 20)], 1_200);
    for (const { address, family } of Object.values(networkInterfaces()).flatMap((entries = []) => entries)) {
      if (family !== 'IPv4') continue;
      caller.send(initial, listener.address.port, address);
      const [, from] = (await once(caller, 'message')) as [Buffer, RemoteInfo];
      expect(from.address).toBe(address);
    }
  });

  test.each(['127.0.0.1', '0.0.0.0'])('a listener on %s shares its port with nobody, until it closes', async (host) => {
    await using listener = await listenOn(host);
    const { port } = listener.address;
    for (const other of ['127.0.0.1', '0.0.0.0'])
      await expect(listenOn(other, port)).rejects.toThrow(/in use|EADDRINUSE/);
    const sharing = createSocket({ type: 'udp4', reuseAddr: true }).bind(port, host);
    await expect(once(sharing, 'listening')).rejects.toMatchObject({ code: 'EADDRINUSE' });
    sharing.close();
    await listener.close();
    await using next = await listenOn(host, port);
    expect(next.address).toEqual({ hostname: host, port });
  });
}
