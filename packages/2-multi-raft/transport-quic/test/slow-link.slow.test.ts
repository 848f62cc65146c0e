import { until } from '@flotilla/fleet';
import type { Connection } from '@flotilla/transport';
import { TestHandshake } from '@flotilla/transport/conformance';
import { expect, test } from 'vitest';
import { LossyListening } from './lossy-transport.js';
import { ProxyProcess } from './proxy-process.js';
import { underTest } from './under-test.js';

function framesOf(connection: Connection): number[] {
  const lengths: number[] = [];
  connection.attach({
    frames: (frames) => lengths.push(...frames.map(({ length }) => length)),
    request: (body) => Promise.resolve(body),
    stream: () => undefined,
    drained: () => undefined,
    closed: () => lengths.push(-1),
  });
  return lengths;
}

const overEach = test.concurrent.each(['quic', 'wt'] as const);

overEach('%s: at 2 Mbit/s, a long frame arrives, and an urgent one passes it', async (scheme) => {
  const proxies = await ProxyProcess.start();
  const conditions = { bytesPerSecond: 250_000, delayMs: { min: 50, max: 50 } };
  const limits = { handshakeTimeoutMs: 60_000 };
  const tested = await underTest({ limits }, (transport) => new LossyListening(transport, proxies, conditions), scheme);
  try {
    let arrived: number[] = [];
    const { address } = await tested.listener.listen(tested.address, {
      handshake: new TestHandshake('listener'),
      accept: (accepted) => (arrived = framesOf(accepted)),
    });
    const connection = await tested.dialler.dial(address, { handshake: new TestHandshake('dialler') });
    framesOf(connection);
    connection.sendFrame(new Uint8Array(1_000_000), 'bulk');
    await until('half of it is sent', () => (connection.flow?.backlogBytes ?? 0) < 500_000);
    connection.sendFrame(new Uint8Array(1), 'urgent');
    await until('both have arrived', () => arrived.length === 2);
    expect(arrived).toEqual([1, 1_000_000]);
  } finally {
    await Promise.all([tested.dialler.close(), tested.listener.close(), tested.dispose?.()]);
    await proxies.close();
  }
});

overEach('%s: an address that was too far for the first dial gets more time at the second', async (scheme) => {
  const proxies = await ProxyProcess.start();
  // QUIC connects in three round trips, and WebTransport in four (Deno) or five. That takes 6 to 7.5 s, which is more
  // than a second from the deadlines of both dials: a busy process may read a packet before it runs a timer that is
  // due.
  const oneWayMs = scheme === 'quic' ? 1_000 : 750;
  const conditions = { delayMs: { min: oneWayMs, max: oneWayMs } };
  const limits = { handshakeTimeoutMs: 5_000 };
  const tested = await underTest({ limits }, (transport) => new LossyListening(transport, proxies, conditions), scheme);
  try {
    const { address } = await tested.listener.listen(tested.address, {
      handshake: new TestHandshake('listener'),
      accept: framesOf,
    });
    const dial = (): Promise<Connection> => tested.dialler.dial(address, { handshake: new TestHandshake('dialler') });
    await expect(dial()).rejects.toThrow(/may drop UDP.*use wss:/);
    const connection = await dial();
    framesOf(connection);
    expect(await connection.request(Uint8Array.of(7))).toHaveLength(1);
  } finally {
    await Promise.all([tested.dialler.close(), tested.listener.close(), tested.dispose?.()]);
    await proxies.close();
  }
});
