import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { TestHandshake } from '@flotilla/transport/conformance';
import { expect, onTestFinished, test } from 'vitest';
import { manualRuntime } from '../../../1-basics/runtime/test/real-io.js';
import { webSocketTransport } from './browser.js';

test("on Deno, a dial that a proxy refuses names the proxy's status, and no browser", async () => {
  const proxy = createServer((socket) =>
    socket.once('data', () => socket.end('HTTP/1.1 502 Bad Gateway\r\ncontent-length: 0\r\n\r\n')),
  );
  onTestFinished(() => void proxy.close());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  await using transport = webSocketTransport({ runtime: manualRuntime() });
  const address = `ws://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  await expect(transport.dial(address, { handshake: new TestHandshake('client') })).rejects.toMatchObject({
    code: 'Unreachable',
    message: expect.stringMatching(/^(?!.*browser).*\b502\b/),
  });
});
