/** Calls `abort` when the signal aborts, or at once if it has. @returns a function that stops listening */
export function whenAborted(signal: AbortSignal | undefined, abort: (signal: AbortSignal) => void): () => void {
  if (signal === undefined) return () => undefined;
  const listener = (): void => abort(signal);
  if (signal.aborted) listener();
  signal.addEventListener('abort', listener, { once: true });
  return () => signal.removeEventListener('abort', listener);
}

/** Settles as the work does, or rejects with the signal's reason as soon as it aborts. The work itself continues. */
export function untilAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const unlisten = whenAborted(signal, () => reject(reasonOf(signal)));
    work.then(resolve, reject).finally(unlisten);
  });
}

/** Like `untilAborted`. What is opened after the abort is passed to `abandon`. */
export async function openUnlessAborted<T>(
  opening: Promise<T>,
  signal: AbortSignal | undefined,
  abandon: (opened: T) => void,
): Promise<T> {
  try {
    return await untilAborted(opening, signal);
  } catch (error) {
    opening.then(abandon, () => undefined); // the caller already has an error
    throw error;
  }
}

/** Settles as the work does, or resolves to undefined after `ms`. */
export async function atMost<T>(ms: number, work: Promise<T>): Promise<T | undefined> {
  const late = Promise.withResolvers<undefined>();
  const timer = setTimeout(() => late.resolve(undefined), ms);
  try {
    return await Promise.race([work, late.promise]);
  } finally {
    clearTimeout(timer);
  }
}

/** The reason of an aborted signal as an Error. */
export function reasonOf(signal: AbortSignal): Error {
  return signal.reason instanceof Error ? signal.reason : new Error(String(signal.reason));
}

/** Runs work that fails with the given error if it takes too long, or with the signal's reason if that aborts first. */
export async function withDeadline<T>(
  work: (signal: AbortSignal) => Promise<T>,
  timeoutMs: number,
  late: () => Error,
  signal: AbortSignal,
): Promise<T> {
  const controller = new AbortController();
  const unlisten = whenAborted(signal, () => controller.abort(reasonOf(signal)));
  const timer = setTimeout(() => controller.abort(late()), timeoutMs);
  try {
    return await work(controller.signal);
  } finally {
    clearTimeout(timer);
    unlisten();
  }
}
