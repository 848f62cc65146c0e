import { expect, onTestFinished, test, vi } from 'vitest';
import type { CommandProcesses } from './command-processes.js';
import { Watchdog } from './watchdog.js';

test('a countdown that is slow to start is not replaced, so the command gets one SIGTERM', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const lostAt = Date.now() + 10_000;
  const lock = {
    signal: new AbortController().signal,
    get remainingMs() {
      return lostAt - Date.now();
    },
  };
  let starts = 0;
  const processes = {
    get scanScript() {
      starts++;
      vi.setSystemTime(Date.now() + 50);
      return '';
    },
    signalChild: vi.fn(),
  };
  await using watchdog = new Watchdog(lock, 10_000, processes as unknown as CommandProcesses, false);
  watchdog.arm();
  await vi.advanceTimersByTimeAsync(10_000);
  expect(starts).toBe(1);
  expect(processes.signalChild.mock.calls).toEqual([['SIGTERM'], ['SIGKILL']]);
});
