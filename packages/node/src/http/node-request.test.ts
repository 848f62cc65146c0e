import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { expect, test } from 'vitest';
import { NodeRequest } from './node-request.js';

test.each([
  { bytesMax: 4, status: 'fulfilled' },
  { bytesMax: 3, status: 'rejected' },
])('a request whose body was $status keeps no listener that holds it', async ({ bytesMax, status }) => {
  const incoming = new IncomingMessage(new Socket());
  incoming.push('body');
  incoming.push(null);
  const request = new NodeRequest(incoming, {} as never, '', false);
  expect(await Promise.allSettled([request.body(bytesMax)])).toMatchObject([{ status }]);
  expect(['data', 'error', 'end'].flatMap((event) => incoming.listeners(event))).toEqual([]);
});
