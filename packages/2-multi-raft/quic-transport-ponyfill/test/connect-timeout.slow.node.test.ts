import { expect, test } from 'vitest';
import { connect, listen } from '../src/index.js';
import { makeCluster } from './certificates.js';

test('with the default limits, a client that the listener drops in silence does not wait long', async () => {
  const { authority, server } = await makeCluster();
  await using listener = await listen({ hostname: '127.0.0.1', alpn: 'test/1', tls: server });
  await using session = connect(`quic://127.0.0.1:${listener.address.port}`, {
    alpn: 'test/2',
    tls: { ca: authority.cert, serverName: 'node.flotilla' },
  });
  const beganMs = performance.now();
  await expect(session.ready).rejects.toMatchObject({ code: expect.stringMatching(/^(ConnectTimeout|AlpnMismatch)$/) });
  // The connect timeout is 3 s.
  expect(performance.now() - beganMs).toBeLessThan(20_000);
});
