import { aborted, type FlotillaError, timedOut } from '@flotilla/errors/internal';
import { delay, type Runtime, withDeadline } from '@flotilla/runtime';

/**
 * Settles as `step` does, but rejects after `ms` with Timeout, or when the signal aborts. The step itself continues.
 */
export function withStepTimeout<T>(
  runtime: Runtime,
  operation: string,
  ms: number,
  signal: AbortSignal,
  step: Promise<T>,
): Promise<T> {
  const expired = (): Error => timedOut(operation, ms, { message: `${operation}: no progress for ${ms} ms` });
  // The step has begun, and nothing awaits it if the signal is already aborted. Its failure must not end the process.
  if (signal.aborted) step.catch(() => undefined);
  return withDeadline(runtime, { ms, signal, expired }, () => step);
}

/** The node stops, or has lost the group or its leadership. */
export function transferAborted(): FlotillaError<'Aborted'> {
  return aborted('this node aborted the transfer of a snapshot');
}

/** A token bucket for the bytes of all senders. It allows a burst of a tenth of a second. */
export class Throttle {
  readonly #runtime: Runtime;
  readonly #bytesPerSecond: number;
  /** The time at which the bytes granted so far are within the rate. */
  #nextFreeAt: number;

  constructor(runtime: Runtime, bytesPerSecond: number) {
    this.#runtime = runtime;
    this.#bytesPerSecond = bytesPerSecond;
    this.#nextFreeAt = runtime.now();
  }

  /** Resolves when `bytes` may be sent. */
  async take(bytes: number, signal: AbortSignal): Promise<void> {
    const now = this.#runtime.now();
    const from = Math.max(this.#nextFreeAt, now - 100);
    this.#nextFreeAt = from + (bytes / this.#bytesPerSecond) * 1000;
    const waitMs = from - now;
    if (waitMs > 0) await delay(this.#runtime, waitMs, signal);
  }
}
