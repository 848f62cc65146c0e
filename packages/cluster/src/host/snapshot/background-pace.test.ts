import { systemRuntime } from '@flotilla/runtime/system';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { BackgroundPace } from './background-pace.js';

/** The time that `jobs` need together for 100 steps each. */
async function elapsedMs({ stepMs = 1, jobs = 1, isServing = true }): Promise<number> {
  const world = new VirtualWorld();
  const runtime = world.createRuntime();
  let workedMs = 0;
  const now = () => runtime.now() + workedMs;
  const pace = new BackgroundPace({
    ...systemRuntime,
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

test.each([0.1, 1, 5])('steps of %s ms get an eighth of the time of a node that serves requests', async (stepMs) => {
  expect((100 * stepMs) / (await elapsedMs({ stepMs }))).toBeCloseTo(1 / 8, 2);
});

test('all jobs share that eighth', async () => {
  expect(300 / (await elapsedMs({ jobs: 3 }))).toBeCloseTo(1 / 8, 2);
});

test('a pause of the process during a step causes no long rest', async () => {
  expect(await elapsedMs({ stepMs: 30_000 })).toBe(100 * 30_000 + 100 * 70);
});
