import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, test } from 'vitest';
import { dial, listen, observed } from './sides.js';

test('a client masks each frame with another key (RFC 6455, 5.3)', async () => {
  await using server = observed({ plainOffLoopback: 'i-know-this-is-insecure' });
  const { address } = await listen(server.transport, 'ws://127.0.0.1:0');
  const chunks: Buffer[] = [];
  await using proxy = createServer((socket) => {
    const upstream = connect(Number(new URL(address).port), '127.0.0.1');
    socket.on('data', (chunk: Buffer) => chunks.push(chunk));
    socket.pipe(upstream).pipe(socket);
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  await using client = observed();
  const { connection } = await dial(client.transport, `ws://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  await connection.request(Uint8Array.of(1));

  const sent = Buffer.concat(chunks);
  const keys: number[] = [];
  // These frames are short: a byte of flags, a byte with the length, the key, and the payload.
  for (let at = sent.indexOf('\r\n\r\n') + 4; at < sent.length; at += 6 + (sent.readUInt8(at + 1) & 0x7f))
    keys.push(sent.readUInt32BE(at + 2));
  expect(keys.length).toBeGreaterThan(1);
  expect(new Set(keys).size).toBe(keys.length);
});
