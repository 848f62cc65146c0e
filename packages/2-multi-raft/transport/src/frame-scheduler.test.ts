import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Net } from '../test/memory-net.js';
import { FrameScheduler } from './frame-scheduler.js';

/** Sends messages as `[key, bytes]` over 2 Mbit/s. Returns their positions in the order of arrival. */
async function arrivals(messages: readonly (readonly [number, number])[], cancelled: readonly number[] = []) {
  const net = new Net();
  net.network.setBandwidth(250_000);
  const { a, b } = await net.pair();
  const scheduler = new FrameScheduler(a.connection);
  a.drained = () => scheduler.flush(undefined);
  for (const [at, [key, bytes]] of messages.entries()) {
    const frame = new TextEncoder().encode(String(at).padEnd(bytes));
    const isAdmitted = scheduler.admit(bytes);
    if (!isAdmitted) scheduler.hold(key, bytes, () => (cancelled.includes(at) ? undefined : frame));
    scheduler.flush(isAdmitted ? frame : undefined);
  }
  await net.world.runUntil(() => b.received.length === messages.length - cancelled.length);
  expect(scheduler.heldBytes).toBe(0);
  return b.received.map(Number);
}

test('a short message passes the long ones of other keys, but not those of its own', async () => {
  expect(
    await arrivals([
      [1, 100_000],
      [1, 10],
      [2, 10],
    ]),
  ).toEqual([2, 0, 1]);
});

test('a burst of one key does not starve another', async () => {
  const burst = Array.from({ length: 10 }, () => [1, 50_000] as const);
  expect((await arrivals([...burst, [2, 50_000]])).indexOf(10)).toBeLessThanOrEqual(2);
});

test('a very short message passes a flood of short ones', async () => {
  const flood = Array.from({ length: 1_000 }, (_, key) => [key, 300] as const);
  expect((await arrivals([...flood, [-1, 20]])).indexOf(1_000)).toBeLessThan(100);
});

test('a message that is not needed any more is not sent', async () => {
  const long = [1, 50_000] as const;
  expect(await arrivals([long, long, long], [1])).toEqual([0, 2]);
});

test('every message arrives, and those of one key in order', async () => {
  const message = fc.tuple(fc.nat(3), fc.constantFrom(10, 1_000, 4_096, 4_097, 30_000));
  await fc.assert(
    fc.property(fc.array(message, { maxLength: 30, size: 'max' }), async (messages) => {
      const arrived = await arrivals(messages);
      const byKey = (positions: number[]) => positions.toSorted((a, b) => messages[a]![0] - messages[b]![0]);
      expect(byKey(arrived)).toEqual(byKey([...messages.keys()]));
    }),
    { numRuns: 30 },
  );
});
