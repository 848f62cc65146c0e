import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { expect, test } from 'vitest';
import { NodeRequest } from './node-request.js';

function requestWith(body: string) {
  const incoming = new IncomingMessage(new Socket());
  incoming.push(body);
  incoming.push(null);
  const response = { req: incoming, writeHead: () => response, end: () => response };
  return { incoming, request: new NodeRequest(incoming, response as never, '', false) };
}

test.each([
  { bytesMax: 4, status: 'fulfilled' },
  { bytesMax: 3, status: 'rejected' },
])('a request whose body was $status keeps no listener that holds it', async ({ bytesMax, status }) => {
  const { incoming, request } = requestWith('body');
  expect(await Promise.allSettled([request.body(bytesMax)])).toMatchObject([{ status }]);
  expect(['data', 'error', 'end'].flatMap((event) => incoming.listeners(event))).toEqual([]);
});

test.each([200, 401])('an answer with status %i discards a body that nobody has read', async (status) => {
  const { incoming, request } = requestWith('body');
  await request.send({ status, headers: {}, body: undefined });
  expect(incoming.readableFlowing).toBe(true);
});
