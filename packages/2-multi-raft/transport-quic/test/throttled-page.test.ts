// The dials of a page in virtual time, under a model of Chromium's throttle.
import { delay, type Runtime } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { HandshakePacer } from '../src/handshake-pacer.js';
import { PacedSessions } from '../src/paced-sessions.js';

const SERVERS = ['a', 'b', 'c'];
const SEEDS = [1, 2, 3, 4, 5];
const NEVER = new AbortController().signal;

class Page {
  readonly world: VirtualWorld;
  readonly runtime: Runtime;
  readonly pacer: HandshakePacer;
  readonly sessions: PacedSessions<{ close(): void }>;
  readonly down = new Set<string>();
  /** For each connected address, a function that ends its session. */
  readonly connected = new Map<string, () => void>();
  readonly failuresAtMs: number[] = [];
  /** How long a handshake with a server that is down takes (ms): a closed port answers at once. */
  failsAfterMs = 1;
  handshakes = 0;
  closed = 0;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(seed = 1) {
    this.world = new VirtualWorld({ seed });
    this.runtime = this.world.createRuntime();
    this.pacer = new HandshakePacer(this.runtime);
    this.sessions = new PacedSessions(this.runtime, this.pacer, (address) => this.#handshake(address));
  }

  async #handshake(address: string): Promise<{ close(): void }> {
    const { runtime } = this;
    this.handshakes++;
    await (this.#queue = this.#queue.then(() => {
      const count = this.failuresAtMs.filter((atMs) => atMs > runtime.now() - 300_000).length;
      return delay(runtime, count === 0 ? 0 : Math.min(60_000, 10 * 2 ** (count - 1)) * (0.5 + runtime.random()));
    }));
    if (!this.down.has(address))
      return {
        close: () => {
          this.closed++;
        },
      };
    await delay(runtime, this.failsAfterMs);
    this.failuresAtMs.push(runtime.now());
    throw new Error('refused');
  }

  /** Resolves to a function that ends the session, or to undefined after a failure. */
  async dial(address: string, timeoutMs = 5_000): Promise<((isLost: boolean) => void) | undefined> {
    const paced = await this.sessions.begin(address, NEVER).catch(() => undefined);
    if (paced === undefined) return undefined;
    const timeout = new AbortController();
    const timer = this.runtime.setTimer(timeoutMs, () => timeout.abort(new Error('timed out')));
    const session = await paced.open(address, { signal: timeout.signal }).catch(() => undefined);
    timer.cancel();
    paced.release();
    return session && paced.sessionEnded;
  }

  /** Dials each address again and again, as a member does. */
  keepConnected(addresses: readonly string[]): void {
    for (const address of addresses) void this.#redial(address);
  }

  async #redial(address: string): Promise<never> {
    for (;;) {
      const ended = await this.dial(address);
      if (ended === undefined) await delay(this.runtime, 1_000);
      else {
        await new Promise<void>((resolve) => this.connected.set(address, resolve));
        this.connected.delete(address);
        ended(true);
      }
    }
  }

  stop(...addresses: readonly string[]): void {
    for (const address of addresses) {
      this.down.add(address);
      this.connected.get(address)?.();
    }
  }

  wait(ms: number): Promise<void> {
    return this.world.settle(delay(this.runtime, ms), { deadlineMs: ms + 1 });
  }

  /** Resolves to the time until the page has this many sessions (ms). */
  async timeUntil(sessions: number): Promise<number> {
    const startMs = this.runtime.now();
    await this.world.runUntil(() => this.connected.size >= sessions, { deadlineMs: 600_000 });
    return this.runtime.now() - startMs;
  }
}

async function connectedPage(servers: readonly string[], seed = 1, isMember = true): Promise<Page> {
  const page = new Page(seed);
  if (isMember) page.pacer.expectMember();
  page.keepConnected(servers);
  await page.timeUntil(servers.length);
  return page;
}

async function outage(page: Page, servers: readonly string[], ms: number): Promise<void> {
  page.stop(...servers);
  await page.wait(ms);
  page.down.clear();
}

test.for([
  { servers: SERVERS, failsAfterMs: 1, isMember: true },
  { servers: SERVERS, failsAfterMs: 1, isMember: false },
  { servers: SERVERS, failsAfterMs: 4_000, isMember: true },
  { servers: SERVERS, failsAfterMs: 4_000, isMember: false },
  { servers: ['a'], failsAfterMs: 1, isMember: true },
])('a page has a session within 15 s after any outage of up to two minutes: %j', async (scene) => {
  for (let outageMs = 1_000; outageMs <= 120_000; outageMs += 7_000) {
    const page = await connectedPage(scene.servers, outageMs, scene.isMember);
    page.failsAfterMs = scene.failsAfterMs;
    await outage(page, scene.servers, outageMs);
    expect(await page.timeUntil(1), `after ${outageMs} ms`).toBeLessThan(15_000);
  }
});

test.for([5_000, 120_000])('a member has all three sessions within 15 s after an outage of %i ms', async (ms) => {
  for (const seed of SEEDS) {
    const page = await connectedPage(SERVERS, seed);
    await outage(page, SERVERS, ms);
    expect(await page.timeUntil(3)).toBeLessThan(15_000);
  }
});

test.for(SERVERS.flatMap((dead) => [true, false].map((isMember) => ({ dead, isMember }))))(
  'a page has a session within 15 s after an outage of 5 s, also if one server stays down: %j',
  async ({ dead, isMember }) => {
    for (const seed of SEEDS) {
      const page = await connectedPage(SERVERS, seed, isMember);
      await outage(page, SERVERS, 5_000);
      page.down.add(dead);
      expect(await page.timeUntil(1)).toBeLessThan(15_000);
    }
  },
);

test('a member has all three sessions within 5 s after an outage of 5 s', async () => {
  const page = await connectedPage(SERVERS);
  await outage(page, SERVERS, 5_000);
  expect(await page.timeUntil(3)).toBeLessThan(5_000);
});

test.for([
  { who: 'a client', servers: SERVERS, isMember: false },
  { who: 'a member with one server', servers: ['a'], isMember: true },
])('$who is back soon after a quick restart', async ({ servers, isMember }) => {
  const page = await connectedPage(servers, 1, isMember);
  await outage(page, servers, 1_500);
  expect(await page.timeUntil(1)).toBeLessThan(1_000);
});

test('a dead server does not delay the first sessions with the others', async () => {
  const page = new Page();
  page.failsAfterMs = 4_000;
  page.stop('a');
  page.keepConnected(SERVERS);
  expect(await page.timeUntil(2)).toBeLessThan(100);
});

test('a server that stays dead does not keep a page from getting its other sessions back', async () => {
  const page = await connectedPage(SERVERS);
  page.stop('a');
  await page.wait(1_000_000);
  for (const address of ['b', 'c']) page.connected.get(address)?.();
  await page.wait(1);
  expect(await page.timeUntil(2)).toBeLessThan(5_000);
});

test('a page keeps a session while its servers restart in turn', async () => {
  const page = await connectedPage(SERVERS);
  for (const address of SERVERS) {
    await outage(page, [address], 2_500);
    expect(page.connected.size).toBeGreaterThan(0);
    await page.wait(500);
  }
});

test('a page that loses its last session tries a server that it had lost earlier at once', async () => {
  const page = new Page();
  const sessions = await page.world.settle(Promise.all(SERVERS.map((address) => page.dial(address))));
  // A client dials only the server that it needs.
  for (const [at, address] of SERVERS.entries()) {
    await page.wait(5_000);
    page.down.clear();
    page.stop(address);
    sessions[at]?.(true);
    await page.world.settle(page.dial(address));
  }
  page.keepConnected(['a']);
  expect(await page.timeUntil(1)).toBeLessThan(100);
});

test('a page tries at once when its computer has a network again', async () => {
  const page = await connectedPage(SERVERS);
  await outage(page, SERVERS, 3_000);
  page.pacer.networkReturned();
  expect(await page.timeUntil(3)).toBeLessThan(1_500);
});

test('a dial whose turn is far away fails at once, so that its caller can try another transport', async () => {
  const page = await connectedPage(SERVERS);
  page.stop(...SERVERS);
  await page.wait(1_000);
  await expect(page.sessions.begin('b', NEVER)).rejects.toMatchObject({ code: 'Unreachable' });
});

test('a dial that waits for its turn can be aborted', async () => {
  const page = await connectedPage(['a']);
  page.stop('a');
  await page.wait(100);
  const caller = new AbortController();
  const begun = page.sessions.begin('a', caller.signal);
  caller.abort();
  await expect(begun).rejects.toMatchObject({ code: 'Aborted' });
});

test('a dial that was aborted before it began gets no turn', async () => {
  await expect(new Page().sessions.begin('a', AbortSignal.abort())).rejects.toMatchObject({ code: 'Aborted' });
});

test('only one attempt goes without a pause to a server that was lost before the others', async () => {
  const page = await connectedPage(SERVERS);
  page.stop('a');
  await page.wait(3_000);
  page.stop('b', 'c');
  const before = page.handshakes;
  await page.wait(10_000);
  expect(page.handshakes - before).toBe(1);
});

test('a handshake outlasts its dial, and is taken over by the next dial or else closed', async () => {
  const page = new Page();
  // Another script of the page has failed, so the browser delays each handshake by 1.3 to 3.8 s.
  page.failuresAtMs.push(...Array.from({ length: 9 }, () => page.runtime.now()));
  expect(await page.world.settle(page.dial('a', 1_000))).toBeUndefined();
  expect(await page.world.settle(page.dial('a'))).toBeDefined();
  expect([page.handshakes, page.closed]).toEqual([1, 0]);

  expect(await page.world.settle(page.dial('b', 1_000))).toBeUndefined();
  await page.wait(10_000);
  expect([page.handshakes, page.closed]).toEqual([2, 1]);
});
