import { EventEmitter } from 'node:events';
import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { expect, test, vi } from 'vitest';
import { turns } from '../../../../1-basics/runtime/test/real-io.js';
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
  await turns();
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

/** Sends a body whose first chunk does not come, and which rejects when it is closed. */
function stalledDownload(isFile: boolean) {
  const chunk = Promise.withResolvers<undefined>();
  const response = Object.assign(new EventEmitter(), { writeHead: () => response, end: vi.fn(), destroy: vi.fn() });
  const request = new NodeRequest(new IncomingMessage(new Socket()), response as never, '', false);
  const body = { isFile, next: () => chunk.promise, close: vi.fn(() => chunk.reject(new Error('closed'))) };
  return { chunk, response, request, body, sent: request.send({ status: 200, headers: {}, body }) };
}

test('a download is cut off without an error when its client disconnects', async () => {
  const { response, sent } = stalledDownload(true);
  response.emit('close');
  await sent;
  expect([response.end.mock.calls.length, response.destroy.mock.calls.length]).toEqual([0, 1]);
});

test('a download fails if its file cannot be read', async () => {
  const { chunk, sent } = stalledDownload(true);
  const error = new Error('unreadable');
  chunk.reject(error);
  await expect(sent).rejects.toBe(error);
});

test.each([
  { isFile: false, closes: 1 },
  { isFile: true, closes: 0 },
])('a stop ends a stream of events, but lets a file go on (file: $isFile)', async ({ isFile, closes }) => {
  const { response, request, body, sent } = stalledDownload(isFile);
  request.endStream();
  expect(body.close).toHaveBeenCalledTimes(closes);
  response.emit('close');
  await sent;
});

test('a download fails if its file is shorter than its Content-Length', async () => {
  const response = Object.assign(new EventEmitter(), { writeHead: () => response, write: () => true, end: vi.fn() });
  const pieces = ['abc'];
  const body = { isFile: true, next: async () => pieces.shift(), close: () => undefined };
  const request = new NodeRequest(new IncomingMessage(new Socket()), response as never, '', false);
  await expect(
    request.send({ status: 200, headers: { 'content-length': '4' }, body, routeId: 'file' }),
  ).rejects.toMatchObject({
    code: 'Internal',
  });
  expect(response.end).not.toHaveBeenCalled();
  expect(request.routeId).toBe('file');
});

test.each([
  { method: 'GET', isFile: true, length: '7', bytes: 7 },
  { method: 'GET', isFile: true, length: undefined, bytes: Infinity },
  { method: 'HEAD', isFile: true, length: '7', bytes: 0 },
  { method: 'GET', isFile: false, length: undefined, bytes: 0 },
])('only a file that is sent counts for the wait of a stop: %j', async ({ method, isFile, length, bytes }) => {
  const response = Object.assign(new EventEmitter(), { writeHead: () => response, end: vi.fn(), destroy: vi.fn() });
  const incoming = Object.assign(new IncomingMessage(new Socket().destroy()), { method });
  const request = new NodeRequest(incoming, response as never, '', false);
  const body = { isFile, next: vi.fn(), close: vi.fn() };
  await request.send({ status: 200, headers: length === undefined ? {} : { 'content-length': length }, body });
  expect(request.fileBytes).toBe(bytes);
});
