import type { HostMemory } from './host-memory.js';

/** A pending timer. Cancelling a timer that has fired or was cancelled does nothing. */
export interface Timer {
  cancel(): void;
}

/**
 * Clocks, timers, turns and randomness: the only source of them for portable packages. Each node has its own instance,
 * so that several nodes in one process can have different clocks.
 */
export interface Runtime {
  /** Monotonic time in ms, with fractions and an arbitrary origin. */
  now(): number;
  /** Milliseconds since 1970. It may jump, so use it only for logs, tokens, certificates and downtime. */
  wallClock(): number;
  /**
   * Calls `callback` once, no earlier than `delayMs` from now by this clock. A negative delay counts as 0. The callback
   * must not throw.
   *
   * @throws {RangeError} if the delay is not finite.
   */
  setTimer(delayMs: number, callback: () => void): Timer;
  /**
   * Calls `callback` in a later macrotask, after all microtasks and after the host could read pending input. First in,
   * first out.
   */
  nextTurn(callback: () => void): void;
  /** A random number in [0, 1), uniformly distributed. Not for secrets. */
  random(): number;
  /** `length` random bytes: cryptographically strong on real runtimes, seeded on the virtual one. */
  randomBytes(length: number): Uint8Array;
  /** The memory of the process, if known. Memory limits are derived from it. */
  memory?(): HostMemory | undefined;
  /** Time that this thread has spent working since it was started, in ms, where the runtime knows it. */
  busyMs?(): number | undefined;
}

/** Checks a timer's delay and raises a negative one to 0. For implementations of the port. */
export function checkedDelay(delayMs: number): number {
  if (!Number.isFinite(delayMs))
    throw new RangeError(`timer delay must be a finite number of milliseconds, got ${delayMs}`);
  return delayMs > 0 ? delayMs : 0;
}
