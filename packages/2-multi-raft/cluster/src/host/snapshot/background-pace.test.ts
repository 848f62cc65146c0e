import { concat } from '@flotilla/bytes';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { manualRuntime, turns } from '../../../../../1-basics/runtime/test/real-io.js';
import { BackgroundPace, timeSlices } from './background-pace.js';

/** The time that `jobs` need together for 100 steps each. */
async function elapsedMs({ stepMs = 1, jobs = 1, isServing = true }): Promise<number> {
  const world = new VirtualWorld();
  const runtime = world.createRuntime();
  let workedMs = 0;
  const now = () => runtime.now() + workedMs;
  const pace = new BackgroundPace({
    ...manualRuntime(),
    now,
    setTimer: (ms, callback) => runtime.setTimer(ms, callback),
    nextTurn: (callback) => runtime.nextTurn(callback),
  });
  const job = async () => {
    for (let step = 0; step < 100; step++) {
      const end = pace.begin();
      workedMs += stepMs;
      if (isServing) pace.served();
      await end();
    }
  };
  const beginMs = now();
  await world.settle(Promise.all(Array.from({ length: jobs }, job)), { deadlineMs: 60_000 });
  return now() - beginMs;
}

test('an idle node does not rest', async () => {
  expect(await elapsedMs({ isServing: false })).toBe(100);
});

test.each([0.1, 1, 5])('on a busy node, background work in %s ms steps takes 1/8 of the time', async (stepMs) => {
  expect((100 * stepMs) / (await elapsedMs({ stepMs }))).toBeCloseTo(1 / 8, 2);
});

test('concurrent jobs share one eighth of the time', async () => {
  expect(300 / (await elapsedMs({ jobs: 3 }))).toBeCloseTo(1 / 8, 2);
});

test('a pause of the process during a step causes no long rest', async () => {
  expect(await elapsedMs({ stepMs: 30_000 })).toBe(100 * 30_000 + 100 * 70);
});

const PIECE = Uint8Array.from({ length: 262_144 }, (_, at) => at % 251);

/** The largest slice that a reader gets, which takes `msPerKiB` with or without blocking. */
async function largestSlice(msPerKiB: number, how: 'blocks' | 'waits'): Promise<number> {
  let nowMs = 0;
  async function* pieces() {
    yield* [PIECE, PIECE];
  }
  const slices: Uint8Array[] = [];
  for await (const slice of timeSlices(pieces(), new BackgroundPace({ ...manualRuntime(), now: () => nowMs }))) {
    slices.push(slice);
    nowMs += (msPerKiB * slice.length) / 1_024;
    if (how === 'waits') await turns();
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
