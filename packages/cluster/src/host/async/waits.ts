import { onAbort } from '@flotilla/runtime';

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
