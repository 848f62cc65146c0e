import { expect, onTestFinished, test, vi } from 'vitest';
import { delay } from '../src/waits.js';
import { manualRuntime, turns, until } from './real-io.js';

test('until returns the first value of its condition, also with fake timers', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const values = [false, undefined, null, 0, 1] as const;
  let checks = 0;
  expect(await until(async () => values[checks++])).toBe(0);
});

test('until rejects with the error of its condition', async () => {
  await expect(until(() => Promise.reject(new Error('broken')))).rejects.toThrow('broken');
});

test('the timers of a manual runtime fire only when the test moves its clock', async () => {
  const runtime = manualRuntime();
  const fired: number[] = [];
  for (const ms of [1, 3, 2]) runtime.setTimer(ms, () => fired.push(runtime.now()));
  await delay(runtime, 0);
  await turns(3);
  expect([fired, runtime.now(), runtime.pendingTimers()]).toEqual([[], 0, 3]);
  await runtime.advance(2);
  expect([fired, runtime.now(), runtime.pendingTimers()]).toEqual([[1, 2], 2, 1]);
});
