import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import type { WebSocketTransportOptions } from '@flotilla/transport-ws';
import { expect, onTestFinished, test } from 'vitest';
import { namesOwnAddress } from '../src/direct-request.js';
import { codeOf, dial, listen, observed } from './sides.js';

const LISTEN = 'ws://127.0.0.1:0';
const onLoopback: NonNullable<WebSocketTransportOptions['resolve']> = async () => [{ address: '127.0.0.1', family: 4 }];
const elsewhere: NonNullable<WebSocketTransportOptions['resolve']> = async () => [{ address: '192.0.2.1', family: 4 }];

/** Passes bytes on to the port that `target` gives. Resolves to its own port. */
async function startForwarder(target: () => number, rewritesHost = false): Promise<number> {
  const sockets: Socket[] = [];
  const forwarder = createServer((near) => {
    const far = connect(target(), '127.0.0.1');
    for (const socket of [near, far]) sockets.push(socket.on('error', () => undefined));
    near.once('data', (request) => {
      const text = request.toString('latin1');
      far.write(rewritesHost ? text.replace(/^Host: .*$/im, `Host: 127.0.0.1:${target()}`) : text, 'latin1');
      near.pipe(far).pipe(near);
    });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    forwarder.close();
  });
  await once(forwarder, 'listening');
  return (forwarder.address() as AddressInfo).port;
}

test.each<[string, (address: string) => WebSocketTransportOptions, boolean]>([
  ['a plain listener', () => ({ resolve: onLoopback }), false],
  ['a listener whose alias is beyond loopback', (address) => ({ aliases: [address], resolve: elsewhere }), false],
  ['a listener whose alias is on loopback', (address) => ({ aliases: [address], resolve: onLoopback }), true],
  ['a listener that is open to all', () => ({ plainOffLoopback: 'i-know-this-is-insecure' }), true],
])('%s behind a forwarder', async (_, optionsFor, admits) => {
  const address = `ws://db.example:${await startForwarder(() => Number(new URL(listener.address).port))}`;
  await using server = observed(optionsFor(address));
  const listener = await listen(server.transport, LISTEN);
  await using client = observed({ resolve: onLoopback });
  if (admits) await dial(client.transport, address);
  else expect(await codeOf(dial(client.transport, address))).toBe('Unauthorized');
});

test('a plain listener refuses another port, and a name that leads the dialler to another address', async () => {
  await using server = observed({ resolve: onLoopback });
  const port = Number(new URL((await listen(server.transport, LISTEN)).address).port);
  await using client = observed({ resolve: onLoopback });
  for (const rewritesHost of [false, true]) {
    const address = `ws://127.0.0.1:${await startForwarder(() => port, rewritesHost)}`;
    expect(await codeOf(dial(client.transport, address))).toBe('Unauthorized');
  }
  for (const host of ['127.0.0.1', 'localhost', 'db.test']) await dial(client.transport, `ws://${host}:${port}`);
  const socket = { localAddress: '127.0.0.1', localPort: port };
  for (const headers of [{ host: `db.test:${port}` }, { 'flotilla-dialled': `db.test:${port} 192.0.2.1` }])
    expect(namesOwnAddress({ headers, socket })).toBe(false);
});
