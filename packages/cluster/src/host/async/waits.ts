import type { FlotillaError } from '@flotilla/errors';
import { onAbort } from '@flotilla/runtime';
import { aborted } from '../errors.js';

/** Options for `untilSeen`. */
export interface Sight<T> {
  /** Calls the listener after each change, until the returned function is called. */
  readonly watch: (listener: () => void) => () => void;
  /** Checks the current state. Returns undefined to keep waiting; throws to reject. */
  readonly look: () => T | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The error if the signal aborts. */
  readonly aborted: () => Error;
}

/** Resolves as soon as `look` sees something: now, or after one of the changes. */
export function untilSeen<T>({ watch, look, signal, aborted }: Sight<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const first = look();
    if (first !== undefined) return resolve(first);
    if (signal?.aborted === true) return reject(aborted());
    const end = (settle: () => void): void => {
      unwatch();
      forgetSignal?.();
      settle();
    };
    const unwatch = watch(() => {
      try {
        const seen = look();
        if (seen !== undefined) end(() => resolve(seen));
      } catch (error) {
        end(() => reject(error));
      }
    });
    const forgetSignal = signal && onAbort(signal, () => end(() => reject(aborted())));
  });
}

/** Waits for what `start` completes, until the signal aborts. */
export function untilAborted<T>(
  what: string,
  signal: AbortSignal | undefined,
  start: (resolve: (value: T) => void, reject: (error: unknown) => void) => void,
): Promise<T> {
  if (signal === undefined) return new Promise(start);
  if (signal.aborted) return Promise.reject(gaveUp(what, signal));
  return new Promise((resolve, reject) => {
    const unwatch = onAbort(signal, () => reject(gaveUp(what, signal)));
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

function gaveUp(what: string, signal: AbortSignal): FlotillaError<'Aborted'> {
  return aborted(`${what} that was sent may still take effect`, signal);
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

/** Closes everything, whatever of it fails; then throws the first failure. */
export async function closeAll(parts: readonly { close(): Promise<void> }[]): Promise<void> {
  const outcomes = await Promise.allSettled(parts.map((part) => part.close()));
  const failed = outcomes.find((outcome) => outcome.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}
