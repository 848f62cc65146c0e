// For tests with real sockets, files or processes, whose verdict must not depend on the speed of the computer.
import { TestRunner } from 'vitest';
import { hostTurn } from '../src/host-turn.js';
import { realTimers } from '../src/real-timers.js';
import type { Runtime } from '../src/runtime.js';
import { systemRuntime } from '../src/system.js';
import { VirtualWorld } from '../src/virtual.js';

/** The pause between two checks of a condition doubles from 1 ms up to this, in ms. */
const PAUSE_MS_MAX = 16;

type NotYet = false | undefined | null;

/**
 * Checks a condition until it returns something other than `false`, `undefined` or `null`, and returns that value.
 * An error of the condition ends the wait. The only time limit is the test's own. Fake timers have no effect on it.
 */
export async function until<T>(condition: () => T | NotYet | Promise<T | NotYet>): Promise<T> {
  const { setTimeout } = realTimers;
  const test = TestRunner.getCurrentTest();
  // Vitest's own error says that the test has timed out, but not where.
  const stuck = new Error(`the test ended while it waited for ${String(condition)}`);
  for (let pauseMs = 1; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
    const value = await condition();
    if (value !== false && value !== undefined && value !== null) return value;
    await new Promise<void>((resolve) => void setTimeout(resolve, pauseMs));
    if (test?.context.signal.aborted === true) {
      console.error(stuck);
      throw stuck;
    }
  }
}

/** Lets `count` turns of the event loop pass. That is enough for work in memory; for real I/O, use `until`. */
export async function turns(count = 1): Promise<void> {
  for (let turn = 0; turn < count; turn++) await new Promise<void>((resolve) => hostTurn(resolve));
}

/** A Runtime with the host's turns and randomness, and a clock that only the test moves. */
export interface ManualRuntime extends Runtime {
  /** Moves the clock by `ms`, and fires the timers that become due, each in its own turn. It does not wait for I/O. */
  advance(ms: number): Promise<void>;
  /** The number of timers that have neither fired nor been cancelled. */
  pendingTimers(): number;
}

/** No timeout of this runtime expires unless the test calls `advance`. A timer without a delay fires by itself. */
export function manualRuntime(): ManualRuntime {
  const world = new VirtualWorld();
  const clock = world.createRuntime();
  return {
    ...systemRuntime,
    now: () => clock.now(),
    // TLS checks the dates of certificates by the host's clock.
    wallClock: () => systemRuntime.wallClock() + clock.now(),
    setTimer: (delayMs, callback) => (delayMs <= 0 ? systemRuntime : clock).setTimer(delayMs, callback),
    advance: (ms) => world.advance(ms),
    pendingTimers: () => world.pending,
  };
}
