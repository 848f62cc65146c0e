import { isFlotillaError } from '@flotilla/errors';
import { backoffMs, delay, onAbort, type Runtime } from '@flotilla/runtime';

/** Attempts to read a snapshot before the group stops. */
const ATTEMPTS = 5;
const BACKOFF = { firstMs: 200, maxMs: 1_600 };

/**
 * Restores a state machine from a snapshot. A failed read is retried: unlike a failed write it leaves nothing in doubt,
 * and a state machine takes all of a snapshot or nothing. Other errors, such as damage, are final.
 *
 * Rejects with the signal's reason as soon as it aborts.
 */
export async function restoreInAttempts(
  runtime: Runtime,
  signal: AbortSignal,
  restore: () => Promise<void>,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await abortable(signal, restore);
    } catch (error) {
      if (!isFlotillaError(error, 'StorageFailed') || attempt === ATTEMPTS) throw error;
    }
    await delay(runtime, backoffMs(BACKOFF, attempt), signal);
  }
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
