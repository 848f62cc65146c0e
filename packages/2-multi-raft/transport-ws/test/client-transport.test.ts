import { expect, test } from 'vitest';
import { manualRuntime } from '../../../1-basics/runtime/test/real-io.js';
import { webSocketClientTransport } from '../src/browser.js';
import { codeOf, dial, type Held, listen, observed } from './sides.js';

const BODY = Uint8Array.of(1, 2, 3);

test.each(['request', 'openStream'] as const)(
  'a client transport sends requests, and closes the connection if its peer calls %s',
  async (call) => {
    await using server = observed();
    await using client = webSocketClientTransport({ runtime: manualRuntime() });
    const { address, accepted } = await listen(server.transport, 'ws://127.0.0.1:0');
    const { connection, ended } = await dial(client, address);
    expect(await connection.request(BODY)).toEqual(BODY);
    expect(await codeOf(connection.openStream(BODY))).toBe('InvalidConfig');
    await codeOf((accepted[0] as Held).connection[call](BODY));
    expect(await ended).toMatchObject({ by: 'broken', error: { code: 'MalformedFrame' } });
  },
);
