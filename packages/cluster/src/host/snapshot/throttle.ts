import { FlotillaError } from '@flotilla/errors';
import { delay, type Runtime, withDeadline } from '@flotilla/runtime';

/**
 * Resolves as `step` does. Rejects with Timeout after `ms`, and as soon as the signal aborts. The step itself goes on.
 */
export function withStepTimeout<T>(
  runtime: Runtime,
  operation: string,
  ms: number,
  signal: AbortSignal,
  step: Promise<T>,
): Promise<T> {
  const expired = (): Error =>
    new FlotillaError('Timeout', { message: `${operation}: no progress for ${ms} ms`, details: { operation, ms } });
  // The step has begun, and nobody awaits it if the signal is already aborted. Its failure must not end the process.
  if (signal.aborted) step.catch(() => undefined);
  return withDeadline(runtime, { ms, signal, expired }, () => step);
}

/** The node stops, or the group or its leadership left it. */
export function transferAborted(): FlotillaError<'Aborted'> {
  return new FlotillaError('Aborted', { message: 'this node aborted the transfer of a snapshot', details: {} });
}

/** Bytes a second, shared by all who send: a bucket that holds at most a tenth of a second's worth. */
export class Throttle {
  readonly #runtime: Runtime;
  readonly #bytesPerSecond: number;
  /** Time at which all that was granted so far is paid for. */
  #paidAt: number;

  constructor(runtime: Runtime, bytesPerSecond: number) {
    this.#runtime = runtime;
    this.#bytesPerSecond = bytesPerSecond;
    this.#paidAt = runtime.now();
  }

  /** Resolves when `bytes` may be sent. */
  async take(bytes: number, signal: AbortSignal): Promise<void> {
    const now = this.#runtime.now();
    const from = Math.max(this.#paidAt, now - 100);
    this.#paidAt = from + (bytes / this.#bytesPerSecond) * 1000;
    const waitMs = from - now;
    if (waitMs > 0) await delay(this.#runtime, waitMs, signal);
  }
}
