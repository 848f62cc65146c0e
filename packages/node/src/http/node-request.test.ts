import { EventEmitter } from 'node:events';
import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { NodeRequest } from './node-request.js';

test.each([
  { bytesMax: 4, status: 'fulfilled', discarding: 0 },
  { bytesMax: 3, status: 'rejected', discarding: 1 },
])('a request whose body was $status keeps no listener that holds it', async ({ bytesMax, status, discarding }) => {
  const incoming = new IncomingMessage(new Socket());
  incoming.push('body');
  incoming.push(null);
  const request = new NodeRequest(incoming, {} as never, '', false);
  expect(await Promise.allSettled([request.body(bytesMax)])).toMatchObject([{ status }]);
  expect(['data', 'error', 'end'].map((event) => incoming.listenerCount(event))).toEqual([discarding, 0, 0]);
});

test('an unread body is discarded without a pause, although its answer still waits behind others', async () => {
  const incoming = new IncomingMessage(new Socket());
  const response = { req: incoming, writeHead: () => response, end: () => response };
  await new NodeRequest(incoming, response as never, '', false).send({ status: 413, headers: {}, body: undefined });
  await setImmediate();
  // With false, the socket would pause.
  expect(incoming.push(Buffer.alloc(1_000_000))).toBe(true);
});

test.each([
  { headers: { 'content-length': '4' }, calls: ['write ab', 'end cd'] },
  { headers: {}, calls: ['write ab', 'write cd', 'end undefined'] },
])('a stream with the headers $headers is sent as $calls', async ({ headers, calls }) => {
  const incoming = new IncomingMessage(new Socket());
  const [seen, pieces] = [[] as string[], ['ab', 'cd']];
  const response = Object.assign(new EventEmitter(), {
    writeHead: () => response,
    write: (piece: string) => seen.push(`write ${piece}`),
    end: (piece?: string) => (seen.push(`end ${piece}`), queueMicrotask(() => response.emit('finish'))),
  });
  const body = { next: async () => pieces.shift(), close: () => undefined };
  await new NodeRequest(incoming, response as never, '', false).send({ status: 200, headers: headers as never, body });
  expect(seen).toEqual(calls);
});
