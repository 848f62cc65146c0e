import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { ChannelSocket } from '../../test/channel-sockets.js';
import { Side } from '../../test/memory-net.js';
import { TestHandshake } from '../conformance.js';
import type { Connection } from '../transport.js';
import { multiplexOptions } from './carrier-options.js';
import { ConnectionSet } from './connection-set.js';
import * as Piece from './piece-kinds.js';

const BYTE = new Uint8Array(1);

async function connected() {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const options = multiplexOptions({ runtime }, { intervalMs: 1_000, missedMax: 3 });
  const connections = new ConnectionSet(options);
  const socket = new ChannelSocket(runtime);
  const attach = (connection: Connection) => new Side(connection, () => world.now());
  const accepted = new Promise<Connection>((accept) =>
    connections.accept(socket.peer, { handshake: new TestHandshake('listener'), timeoutMs: 1_000, accept }),
  );
  const dialled = connections.dial('peer', { handshake: new TestHandshake('dialler') }, async () => socket);
  const [a, b] = await world.settle(Promise.all([dialled.then(attach), accepted.then(attach)]));
  /** Does something every 100 ms. */
  const repeat = async (forMs: number, action: () => unknown) => {
    for (let ms = 0; ms < forMs; ms += 100) {
      action();
      await world.advance(100);
    }
  };
  const request = () => void a.connection.request(BYTE).catch(() => undefined);
  return { world, socket, a, b, repeat, request, metrics: options.metrics };
}

test.for(['data', 'acknowledgements'])(
  'a channel of frames that loses its %s breaks the connection within 5 s, although requests are answered',
  async (lost) => {
    const { socket, a, repeat, request } = await connected();
    (lost === 'data' ? socket : socket.peer).frames.hold();
    a.send('x');
    await repeat(5_100, request);
    expect(a.end?.error?.message).toContain('has stalled');
  },
);

test.for(['requests', 'a byte stream'])(
  'a stalled channel of %s breaks the connection, although frames flow',
  async (of) => {
    const { socket, a, b, repeat, request } = await connected();
    const stream = await a.connection.openStream(BYTE);
    (of === 'requests' ? socket.requests : socket.opened[0])?.hold();
    request();
    await stream.write(BYTE);
    await repeat(5_100, () => [a.send('x'), b.send('y')]);
    expect(a.end?.error?.message).toContain('has stalled');
  },
);

test('a connection breaks if all its channels stall, and only probes are answered', async () => {
  const { world, socket, a } = await connected();
  for (const channel of [socket.control, socket.frames, socket.requests]) channel.hold();
  a.send('x');
  await world.advance(5_100);
  expect(a.end?.error?.message).toContain('has stalled');
});

test('a queue that delays all channels for 8 s is not taken for a stall', async () => {
  const { socket, a, b, repeat } = await connected();
  const channels = [socket.control, socket.frames, socket.requests];
  socket.hasProbes = false;
  for (const channel of channels) channel.hold();
  a.send('x');
  // The other side keeps sending, without having heard anything.
  await repeat(8_000, () => socket.peer.control.send(Uint8Array.of(Piece.PONG)));
  expect([a.end, b.end]).toEqual([undefined, undefined]);
});

test('a channel that recovers after 3 s keeps its connection, however often that happens', async () => {
  const { world, socket, a, b } = await connected();
  for (let round = 0; round < 10; round++) {
    socket.frames.hold();
    a.send('x');
    await world.advance(3_000);
    socket.frames.release();
    await world.advance(300);
  }
  expect([a.end, b.end, b.received.length]).toEqual([undefined, undefined, 10]);
});

test('a peer that sends no reply and reads no stream keeps its connection, and is not pinged for ever', async () => {
  const { world, a, metrics } = await connected();
  a.send('x');
  void (await a.connection.openStream(BYTE)).write(new Uint8Array(2_000_000));
  await world.advance(10_000);
  const { messagesSent } = metrics;
  await world.advance(60_000);
  expect(metrics).toMatchObject({ messagesSent, connectionsBroken: 0 });
});
