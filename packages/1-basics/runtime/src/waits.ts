import { onAbort } from './on-abort.js';
import type { Runtime } from './runtime.js';

/**
 * Resolves after `ms` by the runtime's clock.
 *
 * Rejects with the signal's reason if it aborts or has aborted, and cancels the timer.
 */
export function delay(runtime: Runtime, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) return reject(signal.reason);
    const timer = runtime.setTimer(ms, () => {
      unwatch?.();
      resolve();
    });
    const unwatch =
      signal &&
      onAbort(signal, () => {
        timer.cancel();
        reject(signal.reason);
      });
  });
}

/** Resolves in a later macrotask (see `Runtime.nextTurn`). */
export function turn(runtime: Runtime): Promise<void> {
  return new Promise((resolve) => runtime.nextTurn(resolve));
}

/** Options for `withDeadline`. */
export interface Deadline {
  /** By the runtime's clock, from now. */
  readonly ms: number;
  /** The caller's signal. Its abort ends the work with its reason. */
  readonly signal?: AbortSignal | undefined;
  /** Creates the error for work that takes longer than `ms`. */
  readonly expired: () => Error;
}

/**
 * Runs `work` with a signal that aborts at the deadline, or when the caller's signal does. Settles as the work does,
 * but no later than the abort, even if the work ignores its signal. Timer and listener are removed then.
 */
export function withDeadline<T>(
  runtime: Runtime,
  deadline: Deadline,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { ms, signal, expired } = deadline;
  return new Promise<T>((resolve, reject) => {
    if (signal?.aborted === true) return reject(signal.reason);
    const controller = new AbortController();
    const stop = (): void => {
      timer?.cancel();
      unwatch?.();
    };
    const giveUp = (reason: unknown): void => {
      stop();
      reject(reason);
      controller.abort(reason);
    };
    const timer = ms === Infinity ? undefined : runtime.setTimer(ms, () => giveUp(expired()));
    const unwatch = signal && onAbort(signal, () => giveUp(signal.reason));
    const settle = (finish: () => void): void => {
      stop();
      finish();
    };
    new Promise<T>((begin) => begin(work(controller.signal))).then(
      (value) => settle(() => resolve(value)),
      (error: unknown) => settle(() => reject(error)),
    );
  });
}
