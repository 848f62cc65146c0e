import type { Runtime } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { RunningTime } from './running-time.js';

test('a pause does not count, and the time does not go back when a late tick turns out to be one', () => {
  let clock = 0;
  const runtime = { now: () => clock, wallClock: () => clock, setTimer: () => ({ cancel() {} }) };
  const time = new RunningTime(runtime as unknown as Runtime, () => undefined);
  const readings = [0, 230, 1_000, 1_010].map((now) => ((clock = now), time.now()));
  expect([readings, time.pausedMs]).toEqual([[0, 230, 230, 240], 770]);
});
