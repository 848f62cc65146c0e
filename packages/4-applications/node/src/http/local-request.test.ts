import type { IncomingHttpHeaders } from 'node:http';
import { expect, test } from 'vitest';
import { isLocalRequest } from './local-request.js';

const isLocal = (headers: IncomingHttpHeaders, remoteAddress = '127.0.0.1', httpVersion = '1.1'): boolean =>
  isLocalRequest({
    socket: { remoteAddress, localAddress: '127.0.0.1', localPort: 7201 },
    headers: { host: 'localhost:7201', ...headers },
    httpVersion,
  });

test('programs and pages of this computer are local', () => {
  expect([isLocal({}), isLocal({ host: '[::1]:7201', origin: 'http://localhost:5173' }, '::1')]).toEqual([true, true]);
});

test.for<Parameters<typeof isLocal>>([
  [{}, '192.0.2.1'],
  [{}, '127.0.0.1', '1.0'],
  [{ host: 'localhost.example' }],
  [{ host: 'localhost:8080' }],
  [{ host: '127.0.0.2:7201' }],
  [{ 'x-forwarded-for': '192.0.2.1' }],
  [{ origin: 'https://app.example' }],
  [{ origin: 'null' }],
  [{ 'sec-fetch-site': 'cross-site' }],
])('a request from another computer, a proxy or another site is not: %j %s %s', (request) => {
  expect(isLocal(...request)).toBe(false);
});
