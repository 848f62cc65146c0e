/** Interval between two checks, in ms. */
const LOOK_MS = 50;

/**
 * Repeats a question until there is an answer, and returns it.
 *
 * @throws an error with `what` and the last failure after `deadlineMs`, or as soon as `hopeless` returns a reason
 */
export async function until<T>(
  what: string,
  ask: () => Promise<T | undefined | false> | T | undefined | false,
  deadlineMs: number,
  hopeless: () => boolean = () => false,
): Promise<T> {
  const end = performance.now() + deadlineMs;
  for (;;) {
    const isLast = hopeless() || performance.now() > end;
    let failure: unknown;
    try {
      const answer = await ask();
      if (answer !== undefined && answer !== false) return answer;
    } catch (error) {
      failure = error;
    }
    if (isLast) {
      const why = failure instanceof Error ? ` (${failure.message})` : '';
      throw new Error(`timed out after ${Math.round(deadlineMs / 1_000)} s: ${what}${why}`, { cause: failure });
    }
    await sleep(LOOK_MS);
  }
}

/** Waits for a promise, with a time limit. @throws an error with `what` after `deadlineMs` */
export async function within<T>(what: string, promise: Promise<T>, deadlineMs: number): Promise<T> {
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(
    () => late.reject(new Error(`timed out after ${Math.round(deadlineMs / 1_000)} s: ${what}`)),
    deadlineMs,
  );
  try {
    return await Promise.race([promise, late.promise]);
  } finally {
    clearTimeout(timer);
  }
}

/** Waits. Resolves early if the signal aborts. */
export async function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted === true) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(resolve, ms);
  const wake = (): void => resolve();
  signal?.addEventListener('abort', wake, { once: true });
  await promise;
  clearTimeout(timer);
  signal?.removeEventListener('abort', wake);
}
