import { concat } from '@flotilla/bytes';
import { systemRuntime } from '@flotilla/runtime/system';
import { expect, test } from 'vitest';
import { BackgroundPace } from './background-pace.js';
import { timeSlices } from './time-slices.js';

const PIECE = Uint8Array.from({ length: 262_144 }, (_, at) => at % 251);

/** The largest slice that a reader gets, which takes `msPerKiB` with or without blocking. */
async function largestSlice(msPerKiB: number, how: 'blocks' | 'waits'): Promise<number> {
  let nowMs = 0;
  async function* pieces() {
    yield* [PIECE, PIECE];
  }
  const slices: Uint8Array[] = [];
  for await (const slice of timeSlices(pieces(), new BackgroundPace({ ...systemRuntime, now: () => nowMs }))) {
    slices.push(slice);
    nowMs += (msPerKiB * slice.length) / 1_024;
    if (how === 'waits') await new Promise<void>((resolve) => systemRuntime.nextTurn(resolve));
  }
  const whole = concat(slices);
  expect(whole.length).toBe(2 * PIECE.length);
  expect(whole.every((byte, at) => byte === PIECE[at % PIECE.length])).toBe(true);
  return Math.max(...slices.map(({ length }) => length));
}

test.each([
  [0, 'blocks', 262_144],
  [0.05, 'blocks', 16_384],
  [5, 'blocks', 4_096],
  [5, 'waits', 262_144],
] as const)('a reader that takes %s ms per KiB and %s gets up to %s bytes', async (msPerKiB, how, bytes) => {
  expect(await largestSlice(msPerKiB, how)).toBe(bytes);
});
