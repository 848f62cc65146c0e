import { reasonOf, whenAborted } from './cancellation.js';

/**
 * Makes an attempt, and a second one in parallel if the first has not settled after a while. The first to settle wins.
 * The other one is aborted, and if it still succeeds, its result is passed to `discard`.
 */
export async function withSecondAttempt<T>(
  attempt: (signal: AbortSignal) => Promise<T>,
  afterMs: number,
  discard: (result: T) => void,
  signal: AbortSignal,
): Promise<T> {
  const controller = new AbortController();
  const unlisten = whenAborted(signal, () => controller.abort(reasonOf(signal)));
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    return await new Promise<T>((resolve, reject) => {
      let settled = false;
      const run = (): void => {
        attempt(controller.signal).then(
          (result) => {
            if (settled) discard(result);
            else resolve(result);
            settled = true;
          },
          (error: unknown) => {
            settled = true;
            reject(error);
          },
        );
      };
      run();
      timer = setTimeout(() => {
        if (!settled) run();
      }, afterMs);
    });
  } finally {
    clearTimeout(timer);
    unlisten();
    controller.abort(new Error('another attempt has settled'));
  }
}
