import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect as connectTcp } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { makeCertificate } from './certificates.js';
import { listen, observed } from './sides.js';

/** Starts an upload over TLS that the server does not read, and never completes it. */
async function unreadUpload(bytes: number) {
  const authority = await makeCertificate({ commonName: 'authority', authority: true });
  const { cert, key } = await makeCertificate({ commonName: 'node', ipv4: [127, 0, 0, 1], issuer: authority });
  const unread = Promise.withResolvers<IncomingMessage>();
  const server = observed(
    { tls: { ca: authority.cert, cert, key }, challenging: ['wss://127.0.0.1:0'] },
    {
      // This timeout would end a request whose peer has left unnoticed.
      adopt: (http) => void (http.requestTimeout = 0),
      answer: (request, response) =>
        request.url === '/unread' ? unread.resolve(request) : void request.on('end', () => response.end()).resume(),
    },
  );
  onTestFinished(() => server.transport.close());
  const { address } = await listen(server.transport, 'wss://127.0.0.1:0');
  const upload = (path: string, declared: number, sent: number) => {
    const tcp = connectTcp(Number(new URL(address).port), '127.0.0.1');
    const socket = connect({ socket: tcp, host: '127.0.0.1', ca: authority.cert }).on('error', () => undefined);
    onTestFinished(() => void socket.destroy());
    socket.write(
      `PUT ${path} HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: ${declared}\r\n\r\n${'x'.repeat(sent)}`,
    );
    return { tcp, socket };
  };
  return {
    ...upload('/unread', 2 * bytes, bytes),
    request: await unread.promise,
    /** Gives the server the time in which it reads as much from another connection. */
    readAsMuch: () => text(upload('/read', bytes, bytes).socket),
  };
}

test('a listener with TLS stops reading from a connection whose body is not read', async () => {
  const { request, readAsMuch } = await unreadUpload(8_000_000);
  await readAsMuch();
  expect(request.socket.bytesRead).toBeLessThan(1_000_000);
});

test.each(['end', 'reset'])('a listener with TLS notices that a peer left by %s while it paused', async (how) => {
  const { tcp, socket, request, readAsMuch } = await unreadUpload(500_000);
  await readAsMuch();
  // Deno loses an end that it holds behind more bytes than a stream buffers.
  socket.write('x'.repeat(200_000));
  await readAsMuch();
  if (how === 'end') socket.end();
  else await once(tcp.resetAndDestroy(), 'close');
  await readAsMuch();
  await expect(text(request)).rejects.toMatchObject({ code: 'ECONNRESET' });
});
