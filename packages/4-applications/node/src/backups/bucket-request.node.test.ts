import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { expect, test } from 'vitest';
import { makeCertificate } from '../../../../2-multi-raft/transport-ws/test/certificates.js';
import { manualRuntime } from '../../../../1-basics/runtime/test/real-io.js';
import { sendToBucket } from './bucket-request.js';

test('a bucket that offers HTTP/2 is asked over HTTP/1.1, so that no retry uses a silent connection', async ({
  onTestFinished,
}) => {
  const { cert, key } = await makeCertificate({ commonName: 'bucket', ipv4: [127, 0, 0, 1] });
  const trusted = getCACertificates();
  setDefaultCACertificates([cert]);
  onTestFinished(() => setDefaultCACertificates(trusted));
  const server = createSecureServer({ cert, key, allowHTTP1: true }, (request, response) => {
    response.end(request.httpVersion);
  });
  server.on('secureConnection', (socket) => onTestFinished(() => void socket.destroy()));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');

  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/bucket/object`;
  const keys = { accessKeyId: 'id', secretAccessKey: 'secret', region: 'here' };
  const { signal } = new AbortController();
  const { bytes } = await sendToBucket({ method: 'GET', url, name: 'object' }, keys, manualRuntime(), signal);
  expect(new TextDecoder().decode(bytes)).toBe('1.1');
});
