import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { PublicHttp } from './public-http.js';

test('without the API, a listener for pages still tells whether it is ready, and names the flag', async () => {
  let isReady = false;
  const http = new PublicHttp(undefined, () => isReady);
  await using server = createServer((request, response) => http.answer(request, response)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const get = async (path: string): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`);
    return `${response.status} ${await response.text()}`;
  };
  expect(await get('/readyz?verbose')).toBe('503 not ready\n');
  isReady = true;
  expect(await get('/db/readyz')).toBe('200 ok\n');
  expect(await get('/db/v1/kv/a')).toMatch(/^404 .*--http-api/);
  expect(await get('/metrics')).toMatch(/^426/);
});
