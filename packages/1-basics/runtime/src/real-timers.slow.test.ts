import { afterEach, expect, test, vi } from 'vitest';
import { type HostTimers, microtask, realTimers, realTimersOf } from './real-timers.js';
import { systemRuntime } from './system.js';
import { delay, turn } from './waits.js';

afterEach(() => void vi.useRealTimers());

test('timers, turns and microtasks go on under fake timers that never advance, and the date is the fake one', async () => {
  vi.useFakeTimers({ now: 5_000, toFake: ['setTimeout', 'clearTimeout', 'performance', 'queueMicrotask', 'Date'] });
  const before = systemRuntime.now();
  await delay(systemRuntime, 2);
  await turn(systemRuntime);
  await new Promise<void>((resolve) => microtask(resolve));
  expect(systemRuntime.now()).toBeGreaterThan(before);
  expect(systemRuntime.wallClock()).toBe(5_000);
  expect(() => systemRuntime.busyMs?.()).not.toThrow();
});

test('fake timers that were installed before the import are seen through', () => {
  vi.useFakeTimers();
  const found = realTimersOf(globalThis as unknown as HostTimers);
  expect(found.setTimeout).toBe(realTimers.setTimeout);
  expect(found.performance).toBe(realTimers.performance);
});
