import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { manualRuntime, until } from '../../../../1-basics/runtime/test/real-io.js';
import { HttpDrain } from './http-drain.js';
import { PublicHttp } from './public-http.js';

const post = (path: string): string => `POST ${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n`;

/** A server with a clock that the test sets, and a proxy that has used its connection once, at 0 ms. */
async function serverAndProxy() {
  const clock = { nowMs: 0, onTurn: (): void => undefined, endPause: undefined as (() => void) | undefined };
  const runtime = manualRuntime();
  const drain = new HttpDrain({
    nextTurn: (callback: () => void) => runtime.nextTurn(() => (clock.onTurn(), callback())),
    now: () => clock.nowMs,
    setTimer: (_: number, callback: () => void) => void (clock.endPause = callback),
  } as never);
  const slow = Promise.withResolvers<void>();
  const seen = { arrived: 0, run: [] as string[], text: '' };
  const server = createServer((request, response) => {
    const { url = '' } = request;
    seen.arrived++;
    if (url === '/readyz') return new PublicHttp(undefined, () => false).answer(request, response);
    if (url === '/metrics') return void response.end();
    const serve = async (): Promise<void> => {
      seen.run.push(url);
      if (url === '/stream') response.writeHead(200).flushHeaders();
      if (url === '/slow' || url === '/stream') await slow.promise;
      await once(response.end(`<${url}>`), 'finish');
    };
    void drain.run({ response, fileBytes: url === '/file' ? 40_000 : 0, endStream: vi.fn(), endWait: vi.fn() }, serve);
  });
  server.keepAliveTimeout = 0;
  drain.adopt(server);
  const accepted = once(server, 'connection');
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const proxy = connect({
    port: (server.address() as AddressInfo).port,
    host: '127.0.0.1',
    noDelay: true,
    allowHalfOpen: true,
  });
  onTestFinished(() => void proxy.destroy());
  const closed = new Promise((resolve) => proxy.on('end', resolve).on('error', resolve));
  proxy.on('data', (chunk) => (seen.text += String(chunk))).write(post('/first'));
  const [socket] = await accepted;
  await until(() => seen.text.includes('</first>') && drain.running === 0);
  Object.assign(seen, { arrived: 0, run: [], text: '' });
  clock.nowMs = 1;

  let drained: Promise<number> | undefined;
  let hasEnded = false;
  /** Begins the stop, and resolves when it pauses or has ended. */
  const stop = async (): Promise<void> => {
    drained = drain.drain(10_000).finally(() => (hasEnded = true));
    await until(() => hasEnded || clock.endPause !== undefined);
  };
  /** The paths that were answered before the connection closed. */
  const answers = async (): Promise<string[]> => {
    await closed;
    await until(() => drain.running === 0);
    clock.nowMs = 20_000;
    clock.endPause?.();
    expect(await drained).toBe(0);
    return seen.text.match(/(?<=<)\/\w+(?=>)/g) ?? [];
  };
  /** Lets time pass during the stop, and tells whether that goes on. */
  const outlasts = async (ms: number): Promise<boolean> => {
    const { endPause } = clock;
    Object.assign(clock, { nowMs: clock.nowMs + ms, endPause: undefined });
    endPause?.();
    await until(() => hasEnded || clock.endPause !== undefined);
    return !hasEnded;
  };
  /** Resolves when the server has read the text. */
  const send = async (text: string): Promise<void> => {
    const bytes = socket.bytesRead + text.length;
    proxy.write(text);
    await until(() => socket.bytesRead === bytes);
  };
  const arrived = (count: number) => until(() => seen.arrived === count);
  return { clock, drain, proxy, socket, seen, endSlow: slow.resolve, stop, outlasts, send, answers, arrived };
}

test('a request that comes on an idle connection while a stopping process stalls is answered', async () => {
  const { clock, proxy, stop, answers } = await serverAndProxy();
  await stop();
  // After a stall, the timer that is overdue runs before the socket is read.
  proxy.write(post('/second'));
  clock.nowMs = 2_000;
  clock.onTurn = () => (clock.nowMs += 0.001);
  clock.endPause?.();
  expect(await answers()).toEqual(['/second']);
});

test('a busy process that stalls during its last look at the sockets looks again', async () => {
  const { clock, proxy, stop, answers } = await serverAndProxy();
  await stop();
  let turns = 0;
  clock.onTurn = () => {
    if (++turns === 5) proxy.write(post('/second'));
    clock.nowMs += turns === 5 ? 2_000 : 0.25;
  };
  clock.nowMs = 600;
  clock.endPause?.();
  await until(() => clock.nowMs > 3_500 || proxy.readableEnded || proxy.closed);
  expect(await answers()).toEqual(['/second']);
});

test('a process whose turns are all long still stops', async () => {
  const { clock, stop, answers } = await serverAndProxy();
  clock.onTurn = () => (clock.nowMs += 200);
  await stop();
  expect(clock.nowMs).toBeLessThan(2_000);
  expect(await answers()).toEqual([]);
});

test('a stop waits for the rest of a header that has begun, while its pieces come', async () => {
  const { clock, proxy, stop, outlasts, send, answers } = await serverAndProxy();
  await send(post('/second').slice(0, 10));
  clock.nowMs = 2_000;
  await stop();
  for (const letter of post('/second').slice(10, 13)) {
    await send(letter);
    expect(await outlasts(400)).toBe(true);
  }
  proxy.write(post('/second').slice(13));
  expect(await answers()).toEqual(['/second']);
});

test('a stop does not wait for the bytes of a WebSocket', async () => {
  const { drain, socket, stop, outlasts, send } = await serverAndProxy();
  drain.release(socket);
  await stop();
  await send('P');
  expect(await outlasts(600)).toBe(false);
});

test('a stop does not wait for a program that polls the metrics', async () => {
  const { stop, outlasts, send } = await serverAndProxy();
  await stop();
  await send('GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n');
  expect(await outlasts(600)).toBe(false);
});

test('pipelined requests that came before a stop are all answered', async () => {
  const { clock, proxy, endSlow, stop, answers, arrived } = await serverAndProxy();
  proxy.write(post('/slow') + post('/slow'));
  await arrived(2);
  clock.onTurn = () => (clock.nowMs += 0.001);
  await stop();
  endSlow();
  expect(await answers()).toEqual(['/slow', '/slow']);
});

test('a request behind the answer that closes its connection is not run', async () => {
  const { proxy, seen, endSlow, stop, answers, arrived } = await serverAndProxy();
  await stop();
  proxy.write(post('/slow'));
  await arrived(1);
  proxy.write(post('/late'));
  await arrived(2);
  endSlow();
  expect([await answers(), seen.run]).toEqual([['/slow'], ['/slow']]);
});

test('a request behind the answer that the server is not ready is not run', async () => {
  const { proxy, seen, stop, answers } = await serverAndProxy();
  await stop();
  proxy.write(`GET /readyz HTTP/1.1\r\nHost: a\r\n\r\n${post('/late')}`);
  expect([await answers(), seen.run]).toEqual([[], []]);
});

test('a body that is still on its way after the last answer is read, so that no reset destroys that answer', async () => {
  const { proxy, socket, stop, answers } = await serverAndProxy();
  await stop();
  const [head, body] = ['POST /refused HTTP/1.1\r\nHost: a\r\nContent-Length: 900000\r\n\r\n', 'x'.repeat(900_000)];
  proxy.write(head);
  await once(proxy, 'end');
  proxy.write(body);
  await until(() => socket.destroyed || socket.bytesRead > body.length);
  expect(socket.destroyed).toBe(false);
  expect(await answers()).toEqual(['/refused']);
});

test.each([
  { until: 'it is complete', pieces: ['x', 'x', 'xx'], pausesMs: [3_000, 3_000, 0, 600] },
  { until: 'it pauses for five seconds', pieces: ['x'], pausesMs: [0, 4_900, 200] },
  { until: 'the grace is over', pieces: ['x', 'x', 'x'], pausesMs: [4_000, 4_000, 4_000] },
])('a stop reads the body of a refused request until $until', async ({ pieces, pausesMs }) => {
  const { proxy, stop, outlasts, send } = await serverAndProxy();
  await stop();
  proxy.write('POST /refused HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\n');
  await once(proxy, 'end');
  for (const [at, ms] of pausesMs.entries()) {
    await send(pieces[at] ?? '');
    expect(await outlasts(ms)).toBe(at < pausesMs.length - 1);
  }
});

test('a connection whose stream a stop has ended still serves a request', async () => {
  const { proxy, seen, endSlow, stop, answers, arrived } = await serverAndProxy();
  proxy.write(post('/stream'));
  await arrived(1);
  await stop();
  endSlow();
  await until(() => seen.text.endsWith('0\r\n\r\n'));
  proxy.write(post('/second'));
  expect(await answers()).toEqual(['/stream', '/second']);
});

test.each(['its reader closes', 'five seconds have passed'])(
  'a connection that has sent 80 kB of files is read until %s, so that a late request does not reset it',
  async (end) => {
    const { clock, drain, proxy, socket, seen, stop, outlasts, send } = await serverAndProxy();
    proxy.write(post('/file') + post('/file'));
    await until(() => seen.run.length === 2 && drain.running === 0);
    clock.nowMs = 600;
    await stop();
    await until(() => proxy.readableEnded);
    await send(post('/late'));
    expect([await outlasts(1_000), seen.run]).toEqual([true, ['/file', '/file']]);
    if (end === 'its reader closes') await Promise.all([once(socket, 'close'), proxy.end()]);
    expect(await outlasts(end === 'its reader closes' ? 1 : 3_500)).toBe(false);
  },
);

test('a stop does not wait for the reader of small files that were sent far apart', async () => {
  const { clock, drain, proxy, seen, stop, outlasts } = await serverAndProxy();
  for (const [at, nowMs] of [1, 6_000].entries()) {
    clock.nowMs = nowMs;
    proxy.write(post('/file'));
    await until(() => seen.run.length > at && drain.running === 0);
  }
  clock.nowMs++;
  await stop();
  expect(await outlasts(600)).toBe(false);
});
