import { createSocket, type Socket } from 'node:dgram';
import { connect } from '@flotilla/quic-transport-ponyfill';
import type { Connection, TransportEvent } from '@flotilla/transport';
import { TestHandshake } from '@flotilla/transport/conformance';
import { type QuicTls, type QuicTransport, type QuicTransportOptions, quicTransport } from '@flotilla/transport-quic';
import { describe, expect, test } from 'vitest';
import { manualRuntime, until } from '../../../1-basics/runtime/test/real-io.js';
import { BEYOND_ANY_TEST_MS } from '../../quic-transport-ponyfill/test/patient-limits.js';
import { makeCluster } from './certificates.js';
import { patientOptions } from './patient-options.js';
import { rawPeer } from './raw-peers.js';

const cluster = makeCluster();

/** A victim with an honest connection that must not notice anything. */
class Scene implements AsyncDisposable {
  readonly tls: QuicTls;
  readonly events: TransportEvent[] = [];
  readonly accepted: Connection[] = [];
  readonly victim: QuicTransport;
  readonly #honest: QuicTransport;
  address = '';
  #connection: Connection | undefined;

  constructor(tls: QuicTls, options: Partial<QuicTransportOptions> = {}) {
    this.tls = tls;
    this.victim = quicTransport(
      patientOptions({
        tls,
        observe: (event) => void this.events.push(event),
        ...options,
      }),
    );
    this.#honest = quicTransport(patientOptions({ tls }));
  }

  static async start(options: Partial<QuicTransportOptions> = {}): Promise<Scene> {
    const scene = new Scene((await cluster).tls, options);
    const listener = await scene.victim.listen('quic://127.0.0.1:0', {
      handshake: new TestHandshake('victim'),
      accept: (connection) => void scene.accepted.push(attached(connection)),
    });
    scene.address = listener.address;
    scene.#connection = await scene.dial();
    await scene.servesOthers();
    return scene;
  }

  async dial(): Promise<Connection> {
    return attached(await this.#honest.dial(this.address, { handshake: new TestHandshake('honest') }));
  }

  async servesOthers(): Promise<void> {
    expect((await this.#connection?.request(Uint8Array.of(1, 2)))?.length).toBe(2);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#honest.close();
    await this.victim.close();
  }
}

function attached(connection: Connection): Connection {
  connection.attach({
    frames: () => {},
    request: (body) => Promise.resolve(body),
    stream: (stream) => stream.abort(new Error('no streams here')),
    drained: () => {},
    closed: () => {},
  });
  return connection;
}

function send(socket: Socket, bytes: Uint8Array, address: string): Promise<void> {
  const { hostname, port } = new URL(address);
  return new Promise((resolve) => socket.send(bytes, Number(port), hostname, () => resolve()));
}

describe('invalid UDP packets', () => {
  test('garbage and malformed QUIC packets of any size are dropped, and new connections are still accepted', async () => {
    await using scene = await Scene.start();
    const socket = createSocket('udp4');
    for (let size = 0; size <= 1_400; size += 20) {
      const bytes = new Uint8Array(size).map((_, i) => (i * 31 + size) & 0xff);
      await send(socket, bytes, scene.address);
      // A long header of version 1, and one of a version that nobody has.
      if (size >= 5) {
        bytes.set([0xc3, 0, 0, 0, 1]);
        await send(socket, bytes, scene.address);
        bytes.set([0xff, 0x1a, 0x2a, 0x3a, 0x4a]);
        await send(socket, bytes, scene.address);
      }
    }
    await scene.servesOthers();
    await (await scene.dial()).close();
    await new Promise<void>((resolve) => socket.close(() => resolve()));
    expect(scene.victim.metrics.connectionsAccepted).toBe(2);
  });

  test('a peer with another protocol is refused', async () => {
    await using scene = await Scene.start();
    const { ca, cert, key } = scene.tls;
    const session = connect(scene.address, {
      alpn: 'another/1',
      tls: { ca: String(ca), cert, key, serverName: 'node.flotilla' },
      connectTimeoutMs: 500,
    });
    await expect(session.ready).rejects.toThrow();
    await scene.servesOthers();
    expect(scene.accepted).toHaveLength(1);
  });
});

describe('silent peers', () => {
  test('are disconnected at the deadline and reported', async () => {
    const runtime = manualRuntime();
    await using scene = await Scene.start({ runtime, keepAlive: { intervalMs: 2 * BEYOND_ANY_TEST_MS, missedMax: 1 } });
    const timers = runtime.pendingTimers();
    const peer = await rawPeer(scene.address, scene.tls);
    await until(() => runtime.pendingTimers() > timers);
    await runtime.advance(BEYOND_ANY_TEST_MS);
    await peer.closed;
    await until(() => scene.victim.metrics.handshakesFailed === 1);
    expect(scene.events.map((event) => event.type)).toEqual(['handshake-failed']);
    await scene.servesOthers();
  });

  test('cannot block new connections, since the oldest is evicted', async () => {
    await using scene = await Scene.start({ limits: { connectionsMax: 256 } });
    const peers = [];
    for (let i = 0; i < 70; i++) peers.push(await rawPeer(scene.address, scene.tls));
    await Promise.all(peers.slice(0, 4).map((peer) => peer.closed));
    await (await scene.dial()).close();
    await scene.servesOthers();
    expect(scene.victim.metrics.handshakesFailed).toBeGreaterThanOrEqual(6);
    for (const peer of peers) peer.close();
  });
});

test('a port that is taken is AddressInUse, one that cannot be bound InvalidConfig', async () => {
  await using scene = await Scene.start();
  await using other = quicTransport(patientOptions({ tls: scene.tls }));
  const options = { handshake: new TestHandshake('x'), accept: (): void => {} };
  await expect(other.listen(scene.address, options)).rejects.toMatchObject({ code: 'AddressInUse' });
  await expect(other.listen('quic://192.0.2.1:0', options)).rejects.toMatchObject({ code: 'InvalidConfig' });
  await expect(other.listen('wss://127.0.0.1:0', options)).rejects.toMatchObject({ code: 'InvalidConfig' });
});
