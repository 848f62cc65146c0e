import { TestHandshake } from '@flotilla/transport/conformance';
import { afterEach, expect, test, vi } from 'vitest';
import { manualRuntime } from '../../../1-basics/runtime/test/real-io.js';
import { webSocketTransport } from './browser.js';

afterEach(() => {
  vi.unstubAllGlobals();
});

test('a URL that the browser refuses to open is InvalidConfig', async () => {
  const refusal = new DOMException('An insecure WebSocket connection may not be initiated', 'SecurityError');
  vi.stubGlobal(
    'WebSocket',
    class {
      constructor() {
        throw refusal;
      }
    },
  );
  await using transport = webSocketTransport({ runtime: manualRuntime() });
  await expect(transport.dial('ws://localhost:1', { handshake: new TestHandshake('page') })).rejects.toMatchObject({
    code: 'InvalidConfig',
    message: expect.stringContaining('does not let this page dial ws://localhost:1'),
    cause: refusal,
  });
});

test('a runtime without WebSocket is InvalidConfig', async () => {
  vi.stubGlobal('WebSocket', undefined);
  await using transport = webSocketTransport({ runtime: manualRuntime() });
  await expect(transport.dial('ws://localhost:1', { handshake: new TestHandshake('page') })).rejects.toMatchObject({
    code: 'InvalidConfig',
    message: expect.stringContaining('this runtime has no WebSocket'),
  });
});
