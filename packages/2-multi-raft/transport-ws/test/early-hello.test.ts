import { once } from 'node:events';
import { TestHandshake } from '@flotilla/transport/conformance';
import { defaultTransportLimits } from '@flotilla/transport/internal';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { manualRuntime } from '../../../1-basics/runtime/test/real-io.js';
import { webSocketClientTransport } from '../src/browser.js';
import { helloIn, offeredProtocols, selectedProtocol } from '../src/early-hello.js';
import { SUBPROTOCOL } from '../src/options.js';
import { listen, observed } from './sides.js';

const BODY = Uint8Array.of(1, 2, 3);
const DIALLERS = [
  ['ws', () => observed().transport],
  ["the web's WebSocket", () => webSocketClientTransport({ runtime: manualRuntime() })],
] as const;
const ignore = (): void => undefined;
const publicHandshake = (more: object = {}) =>
  Object.assign(new TestHandshake('dialler'), { isPublic: true as const }, more);

/**
 * A gateway that ends the WebSocket, and offers the server all subprotocols. It notes the first byte of each message.
 */
async function startGateway(server: string, select: (offered: string[]) => string) {
  const gateway = new WebSocketServer({
    host: '127.0.0.1',
    port: 0,
    handleProtocols: (offered) => select([...offered]),
  });
  const kinds: number[] = [];
  gateway.on('connection', (client, { headers }) => {
    const upstream = new WebSocket(server, headers['sec-websocket-protocol']!.split(/, */));
    const opened = once(upstream, 'open');
    client.on('message', (data: Buffer) => void (kinds.push(data[0]!), opened.then(() => upstream.send(data))));
    upstream.on('message', (data) => client.send(data));
    client.on('close', () => upstream.terminate());
    upstream.on('close', () => client.terminate());
  });
  onTestFinished(() => gateway.close());
  await once(gateway, 'listening');
  return { address: `ws://127.0.0.1:${(gateway.address() as { port: number }).port}`, kinds };
}

describe.for(DIALLERS)('with %s', ([, newClient]) => {
  test.for([
    ['a public hello is answered without a message of the dialler', -1, 0],
    ['a hello that comes twice, because a gateway has selected the first subprotocol, counts once', 0, 1],
  ] as const)('%s', async ([, selected, messages]) => {
    await using server = observed();
    await using client = newClient();
    const { address, accepted } = await listen(server.transport, 'ws://127.0.0.1:0');
    const gateway = await startGateway(address, (offered) => offered.at(selected)!);
    const handshake = publicHandshake();
    const connection = await client.dial(gateway.address, { handshake });
    connection.attach({
      frames: ignore,
      request: async (body) => body,
      stream: ignore,
      drained: ignore,
      closed: ignore,
    });
    expect(await connection.request(BODY)).toEqual(BODY);
    expect(accepted.map((each) => each.connection.remoteHello)).toEqual([handshake.hello()]);
    const [helloKind] = helloIn(offeredProtocols(handshake, defaultTransportLimits)[1]!)!;
    expect(gateway.kinds.filter((kind) => kind === helloKind)).toHaveLength(messages);
  });
});

test.each(DIALLERS)('with %s, a listener of release 0.6 gets the hello as a message', async (_name, newClient) => {
  const earlier = new WebSocketServer({ host: '127.0.0.1', port: 0, handleProtocols: () => SUBPROTOCOL });
  await new Promise((resolve) => earlier.once('listening', resolve));
  await using client = newClient();
  const handshake = publicHandshake();
  const first = new Promise<Buffer>((resolve) =>
    earlier.once('connection', (socket) => socket.once('message', resolve)),
  );
  client.dial(`ws://127.0.0.1:${(earlier.address() as { port: number }).port}`, { handshake }).catch(ignore);
  expect(new Uint8Array(await first)).toEqual(helloIn(offeredProtocols(handshake, defaultTransportLimits)[1]!));
  for (const socket of earlier.clients) socket.terminate();
  earlier.close();
});

test('no hello goes into a header if it may have a secret, or is long', () => {
  const long = publicHandshake({ hello: () => new Uint8Array(1_000) });
  for (const handshake of [new TestHandshake('dialler'), publicHandshake({ anonymous: true }), long])
    expect(offeredProtocols(handshake, defaultTransportLimits)).toEqual([SUBPROTOCOL]);
});

test('a listener selects a hello only if it can decode it', async () => {
  await fc.assert(
    fc.property(fc.string(), (text) => {
      const offered = `${SUBPROTOCOL}.hello.${text}`;
      expect(selectedProtocol([SUBPROTOCOL, offered])).toBe(helloIn(offered) === undefined ? SUBPROTOCOL : offered);
    }),
  );
  expect(selectedProtocol([SUBPROTOCOL, `${SUBPROTOCOL}.hello.!`])).toBe(SUBPROTOCOL);
});
