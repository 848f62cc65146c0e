import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { parseAllowedHosts } from './http-address.js';
import { startHttp } from './http-server.js';

/** Starts a server, and returns a function that sends it a request line and a host. */
async function serving(address: string, allowed: readonly string[] = []) {
  const http = await startHttp(address, parseAllowedHosts(allowed), {
    failed: () => undefined,
    livenessProblem: () => undefined,
    readiness: () => [],
    status: () => undefined,
    metrics: async () => [],
  });
  onTestFinished(() => http.close());
  return async (host: string | undefined, target = '/livez') => {
    const socket = connect(Number(new URL(http.address).port), '127.0.0.1');
    socket.write(`GET ${target} HTTP/1.0\r\n${host === undefined ? '' : `Host: ${host}\r\n`}\r\n`);
    const answer = await text(socket);
    return { status: Number(answer.split(' ')[1]), answer };
  };
}

test('on loopback, requests may name an address, localhost, or no host', async () => {
  const ask = await serving('http://127.0.0.1:0');
  for (const host of ['127.0.0.1:1', '10.1.2.3', '[::1]:7201', 'LocalHost.:80', 'a.localhost', '', undefined]) {
    expect((await ask(host)).status, host).toBe(200);
  }
});

test('on loopback, other names are refused with the setting that allows them', async () => {
  const ask = await serving('http://127.0.0.1:0');
  for (const host of ['rebound.example', '127.0.0.1.example', 'localhost.example:1', 'localhost@a.example', '[a]']) {
    expect(await ask(host), host).toMatchObject({ status: 403, answer: expect.stringContaining('--allowed-hosts') });
  }
  expect((await ask('localhost', 'http://rebound.example/livez')).status).toBe(403);
  expect((await ask('localhost', 'http://localhost/livez')).status).toBe(200);
  expect((await ask('localhost', '//')).status).toBe(404);
});

test('configured names are allowed with any port and case', async () => {
  const ask = await serving('http://127.0.0.1:0', ['Metrics.example:443']);
  expect([(await ask('metrics.EXAMPLE:7201')).status, (await ask('a.metrics.example')).status]).toEqual([200, 403]);
  expect((await (await serving('http://127.0.0.1:0', ['*']))('any.example')).status).toBe(200);
});

test('beyond loopback, any name is allowed unless names are configured', async () => {
  expect((await (await serving('http://0.0.0.0:0'))('flotilla-0.flotilla')).status).toBe(200);
  expect((await (await serving('http://0.0.0.0:0', ['a.example']))('flotilla-0.flotilla')).status).toBe(403);
});

test.each(['http://a.example', '*.example', '.example', 'a b'])('%s is not a host name', (host) => {
  expect(() => parseAllowedHosts([host])).toThrow(/allowedHosts: must be names/);
});
