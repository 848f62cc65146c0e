// For a cluster in memory whose test also waits for real I/O, such as files or Web Crypto. Virtual time would race past
// that I/O, and a cluster cannot start on a clock that stands still.
import { realTimers } from '../src/real-timers.js';
import type { Runtime } from '../src/runtime.js';
import { manualRuntime } from './real-io.js';

/** How far the clock moves in one round of the event loop, in ms. */
const STEP_MS = 5;

/** A Runtime whose clock counts rounds of the event loop. A paused or starved process therefore loses no time. */
export function steppedRuntime(): Runtime & AsyncDisposable {
  const { setTimeout } = realTimers;
  const runtime = manualRuntime();
  const disposed = new AbortController();
  const step = async (): Promise<void> => {
    while (!disposed.signal.aborted) {
      await runtime.advance(STEP_MS);
      await new Promise<void>((resolve) => void setTimeout(resolve, 1));
    }
  };
  const startedAtMs = runtime.wallClock();
  const stepping = step();
  return {
    ...runtime,
    wallClock: () => startedAtMs + Math.floor(runtime.now()),
    [Symbol.asyncDispose]: () => (disposed.abort(), stepping),
  };
}
