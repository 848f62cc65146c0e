import { notReady } from '@flotilla/errors/internal';
import { onAbort, type Runtime, withDeadline } from '@flotilla/runtime';
import { abortedByCaller } from '../errors.js';

/** How long a node waits for a call of a state machine that it can do without, in ms. */
const WAIT_MS = 5_000;

/** Options for `waitUntil`. */
export interface WaitUntilOptions<T> {
  /** Calls the listener after each change, until the returned function is called. */
  readonly watch: (listener: () => void) => () => void;
  /** Checks the current state. Returns undefined to keep waiting; throws to reject. */
  readonly check: () => T | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The error if the signal aborts. */
  readonly aborted: () => Error;
}

/** Resolves with the first value that `check` returns. It checks now, and after each change. */
export function waitUntil<T>({ watch, check, signal, aborted }: WaitUntilOptions<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const first = check();
    if (first !== undefined) return resolve(first);
    if (signal?.aborted === true) return reject(aborted());
    const end = (settle: () => void): void => {
      unwatch();
      forgetSignal?.();
      settle();
    };
    const unwatch = watch(() => {
      try {
        const found = check();
        if (found !== undefined) end(() => resolve(found));
      } catch (error) {
        end(() => reject(error));
      }
    });
    const forgetSignal = signal && onAbort(signal, () => end(() => reject(aborted())));
  });
}

/** Waits until `start` resolves or rejects, or the signal aborts. `what` names the operation in the error. */
export function untilAborted<T>(
  what: string,
  signal: AbortSignal | undefined,
  start: (resolve: (value: T) => void, reject: (error: unknown) => void) => void,
): Promise<T> {
  if (signal === undefined) return new Promise(start);
  const aborted = (): Error => abortedByCaller(`${what} that was sent may still take effect`, signal);
  if (signal.aborted) return Promise.reject(aborted());
  return new Promise((resolve, reject) => {
    const unwatch = onAbort(signal, () => reject(aborted()));
    start(
      (value) => {
        unwatch();
        resolve(value);
      },
      (error) => {
        unwatch();
        reject(error);
      },
    );
  });
}

/** Settles as `work` does, but rejects with the signal's reason as soon as it aborts. Then `work` does not begin. */
export function abortable<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const working = work();
    const unwatch = onAbort(signal, () => reject(signal.reason));
    void working.then(resolve, reject).finally(unwatch);
  });
}

/** Waits for something that may never come, and that the caller can do without. Never rejects. */
export async function atMost(runtime: Runtime, wait: (signal: AbortSignal) => Promise<unknown>): Promise<void> {
  await withDeadline(runtime, { ms: WAIT_MS, expired: () => notReady('the wait has ended') }, wait).catch(
    () => undefined,
  );
}

/** Closes all parts, then throws the first error. */
export async function closeAll(parts: readonly { close(): Promise<void> }[]): Promise<void> {
  const outcomes = await Promise.allSettled(parts.map((part) => part.close()));
  const failed = outcomes.find((outcome) => outcome.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}
