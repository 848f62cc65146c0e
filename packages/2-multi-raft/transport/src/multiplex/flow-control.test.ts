import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Net, type Side } from '../../test/memory-net.js';
import { uniformDelay } from '../memory.js';

const text = (letter: string, bytes: number) => new TextEncoder().encode(letter.repeat(bytes));

async function link(mbit: number, roundTripMs: number) {
  const net = new Net({ latency: roundTripMs / 2 });
  net.network.setBandwidth(mbit * 125_000);
  const { a, b } = await net.pair(2 * roundTripMs);
  /** Resolves to the time until `to` has this many frames. */
  const msUntil = async (to: Side, count: number) => {
    const start = net.world.now();
    await net.world.runUntil(() => to.received.length >= count, { deadlineMs: 120_000 });
    return net.world.now() - start;
  };
  return { net, a, b, msUntil };
}

describe.for([
  [1, 20],
  [2, 100],
  [20, 80],
  [20, 300],
  [5, 2_000],
] as const)('on a link of %i Mbit/s with a round trip of %i ms', ([mbit, roundTripMs]) => {
  /** What the link carries in this time, in frames of 250 kB. */
  const transferMs = Math.max(4_000, 8 * roundTripMs);
  const frames = (transferMs * mbit) / 2_000;
  const fill = (from: Side) => {
    for (let frame = 0; frame < frames; frame++) from.connection.sendFrame(text('x', 250_000), 'bulk');
  };

  test('transfers in both directions use at least 80 % of it', async () => {
    const { a, b, msUntil } = await link(mbit, roundTripMs);
    fill(a);
    fill(b);
    expect((await msUntil(a, frames)) + (await msUntil(b, frames)) - roundTripMs / 2).toBeLessThan(transferMs / 0.8);
  });

  test('an urgent frame passes a transfer, also in the buffers of the system', async () => {
    const { net, a, b } = await link(mbit, roundTripMs);
    fill(a);
    await net.world.advance(transferMs / 2);
    const start = net.world.now();
    a.connection.sendFrame(text('!', 1), 'urgent');
    await net.world.runUntil(() => b.received.includes('!'));
    expect(net.world.now() - start).toBeLessThan(roundTripMs / 2 + Math.max(100, roundTripMs / 8));
  });

  test('both sides hear each other throughout a transfer, and know the round trip', async () => {
    const { net, a, b } = await link(mbit, roundTripMs);
    fill(a);
    await net.world.advance(2 * roundTripMs + 100);
    while (b.received.length < frames) {
      for (const { connection } of [a, b]) expect(connection.flow?.silentMs).toBeLessThan(100);
      await net.world.advance(50);
    }
    expect(a.connection.flow?.roundTripMs).toBeGreaterThan(0.8 * roundTripMs);
    expect(a.connection.flow?.roundTripMs).toBeLessThan(1.2 * roundTripMs + 40);
  });
});

test('a transfer adapts when its link becomes slower and farther, and when it recovers', async () => {
  const { net, a } = await link(20, 20);
  for (let frame = 0; frame < 60; frame++) a.connection.sendFrame(text('x', 250_000), 'bulk');
  for (const [mbit, latency] of [
    [2, 150],
    [20, 10],
  ] as const) {
    await net.world.advance(500);
    net.network.setBandwidth(mbit * 125_000);
    net.network.setLatency(latency);
    await net.world.advance(mbit === 2 ? 8_000 : 1_000);
    const before = a.connection.queued.frames;
    await net.world.advance(40_000 / mbit / 2);
    expect(before - a.connection.queued.frames, `${mbit} Mbit/s`).toBeGreaterThanOrEqual(8);
  }
});

test('delays that vary on a far link are not taken for a queue', async () => {
  const { net, a, b, msUntil } = await link(100, 2_000);
  net.network.setLatency(uniformDelay(900, 1_000));
  for (let frame = 0; frame < 24; frame++) a.connection.sendFrame(text('x', 250_000), 'bulk');
  expect(await msUntil(b, 24)).toBeLessThan(6 * 2_000);
});

test('a fast link that suddenly falls to 1 Mbit/s has taken only a few seconds of data', async () => {
  const { net, a, b, msUntil } = await link(1_000, 1);
  const fill = () => Array.from({ length: 20 }, () => a.connection.sendFrame(text('x', 250_000), 'bulk'));
  fill();
  await msUntil(b, 20);
  net.network.setBandwidth(125_000);
  fill();
  await net.world.advance(100);
  a.connection.sendFrame(text('!', 1), 'urgent');
  await net.world.runUntil(() => b.received.includes('!'), { deadlineMs: 7_000 });
  expect(b.received.length).toBeLessThan(25);
});

test('ordinary frames overtake a bulk frame, and a bulk frame overtakes none', async () => {
  const { a, b, msUntil } = await link(2, 100);
  a.connection.sendFrame(text('a', 100_000));
  a.connection.sendFrame(text('b', 5_000), 'bulk');
  a.connection.sendFrame(text('c', 100_000), 'bulk');
  a.connection.sendFrame(text('d', 10_000));
  await msUntil(b, 4);
  expect(b.received.map((frame) => frame[0]).join('')).toBe('abdc');
});

test('a sender stops feeding a link that acknowledges nothing', async () => {
  const { net, a } = await link(100, 20);
  net.network.clog('a', 'b');
  a.connection.sendFrame(text('x', 4_000_000));
  await net.world.advance(60_000);
  expect(net.network.injected.held).toBeLessThan(30);
});

test('after any bursts and pauses every frame arrives, with no traffic the other way', async () => {
  const burst = fc.record({
    frames: fc.integer({ min: 1, max: 20 }),
    bytes: fc.constantFrom(1, 700, 3_000, 50_000),
    priority: fc.constantFrom(undefined, 'bulk', 'urgent'),
    gapMs: fc.constantFrom(0, 2),
    pauseMs: fc.constantFrom(0, 200, 10_000),
    mbit: fc.constantFrom(1, 50, 10_000, 10_000),
  });
  const bursts = fc.array(burst, { minLength: 3, maxLength: 8 });
  const property = fc.property(fc.constantFrom(2, 40, 600), bursts, async (roundTripMs, steps) => {
    const { net, a, b, msUntil } = await link(10_000, roundTripMs);
    let sent = 0;
    for (const { frames, bytes, priority, gapMs, pauseMs, mbit } of steps) {
      net.network.setBandwidth(mbit * 125_000);
      for (let frame = 0; frame < frames; frame++, sent++) {
        a.connection.sendFrame(new Uint8Array(bytes), priority);
        if (gapMs > 0) await net.world.advance(gapMs);
      }
      await net.world.advance(pauseMs);
    }
    await msUntil(b, sent);
    expect(b.received).toHaveLength(sent);
    // Requests for acknowledgements end too.
    await net.world.advance(60_000);
    expect(b.connection.flow?.silentMs).toBeGreaterThan(50_000);
  });
  await fc.assert(property, { numRuns: 40 });
});

test('a frame is sent after a pause in which the window has shrunk below the unacknowledged bytes', async () => {
  const net = new Net({ latency: 1 });
  const { a, b } = await net.pair();
  const send = async (bytes: number, pauseMs: number) => {
    a.connection.sendFrame(new Uint8Array(bytes));
    await net.world.advance(pauseMs);
  };
  await send(1_000_000, 200);
  for (let frame = 0; frame < 15; frame++) await send(3_000, 2);
  await net.world.advance(10_000);
  await send(1, 10);
  expect(b.received).toHaveLength(17);
});

test('a ping is answered, and does not count as a transfer', async () => {
  const { net, a, b } = await link(100, 20);
  await net.world.advance(5_000);
  a.connection.flow?.ping?.();
  await net.world.advance(30);
  expect(a.connection.flow?.silentMs).toBeLessThan(30);
  expect(b.connection.flow?.transferSilentMs).toBe(Infinity);
});
