import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { systemRuntime } from '@flotilla/runtime/system';
import { expect, test, vi } from 'vitest';
import { HttpDrain } from './http-drain.js';

test('a request that comes on an idle connection while a stopping process stalls is answered', async () => {
  let nowMs = 0;
  let endPause: (() => void) | undefined;
  const drain = new HttpDrain({
    nextTurn: (callback: () => void) => systemRuntime.nextTurn(callback),
    now: () => nowMs,
    setTimer: (_: number, callback: () => void) => void (endPause = callback),
  } as never);
  const server = createServer((request, response) => {
    const serve = async (): Promise<void> => void (await once(response.end(request.url), 'finish'));
    void drain.run({ response, endStream: vi.fn(), endWait: vi.fn() }, serve);
  });
  drain.adopt(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const proxy = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const send = (path: string): boolean => proxy.write(`POST ${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n`);
  send('/first');
  await once(proxy, 'data');
  await vi.waitUntil(() => drain.running === 0);

  nowMs = 1;
  const drained = drain.drain(10_000);
  await vi.waitUntil(() => endPause !== undefined);
  // After a stall, the timer that is overdue runs before the socket is read.
  send('/second');
  nowMs = 2_000;
  endPause?.();
  expect(await text(proxy)).toMatch(/^HTTP\/1.1 200 .*\/second$/s);

  nowMs = 20_000;
  endPause?.();
  expect(await drained).toBe(0);
});
