import { afterEach, expect, test, vi } from 'vitest';
import { makeCertificate, makeCluster } from './certificates.js';
import { connect, listen } from './patient-sessions.js';

const HOUR_MS = 3_600_000;

afterEach(() => void vi.useRealTimers());

test('an expired client certificate is refused, even if TLS accepted it for a resumed session', async () => {
  const { authority, server } = await makeCluster();
  const client = await makeCertificate({ commonName: 'client', issuer: authority, toMs: HOUR_MS });
  const refused: unknown[] = [];
  await using listener = await listen({
    hostname: '127.0.0.1',
    tls: { ca: authority.cert, cert: server.cert, key: server.key },
    onRefused: ({ error }) => refused.push(error),
  });
  const dial = () =>
    connect(`quic://127.0.0.1:${listener.address.port}`, {
      tls: { ca: authority.cert, cert: client.cert, key: client.key, serverName: 'node.flotilla' },
    });
  await using honest = dial();
  await honest.ready;

  // The clock of the libraries below stays where it is.
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 2 * HOUR_MS });
  await expect(dial().ready).rejects.toMatchObject({ code: 'ClientCertificateRefused' });
  expect(refused).toContainEqual(expect.objectContaining({ message: expect.stringContaining('has expired') }));
});
