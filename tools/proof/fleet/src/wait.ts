import { setTimeout as delay } from 'node:timers/promises';

/** The pause between two checks grows from the first to the longest, because each check costs the servers time. */
const FIRST_PAUSE_MS = 10;
const LONGEST_PAUSE_MS = 200;

/** Returns a value once the awaited state is reached, and `undefined` or `false` until then. */
export type Condition<T> = () => Promise<T | undefined | false> | T | undefined | false;

/** Options for `until`. */
export interface UntilOptions {
  /** Default: one minute. */
  readonly timeoutMs?: number | undefined;
  /** A fixed pause between two checks, for a measurement. */
  readonly everyMs?: number;
  /** Ends the wait early by returning true, as when a process has exited. The condition is checked once more. */
  readonly isHopeless?: () => boolean;
  /** Returns details for the error, such as a log. */
  readonly explain?: () => string;
  /** Treats an error of the condition as "not yet". By default it fails the wait at once. */
  readonly retryErrors?: boolean;
}

/** Polls a condition in real time, and returns its value. `what` names the condition in the error. */
export async function until<T>(what: string, condition: Condition<T>, options: UntilOptions = {}): Promise<T> {
  const { timeoutMs = 60_000, everyMs, isHopeless, explain, retryErrors = false } = options;
  const deadline = performance.now() + timeoutMs;
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(pauseMs * 1.5, LONGEST_PAUSE_MS)) {
    const [hopeless, late] = [isHopeless?.() === true, performance.now() > deadline];
    let cause: unknown;
    try {
      const value = await condition();
      if (value !== undefined && value !== false) return value;
    } catch (error) {
      if (!retryErrors) throw error;
      cause = error;
    }
    if (hopeless || late) {
      const headline = hopeless ? `can no longer happen: ${what}` : timedOut(what, timeoutMs);
      const details = [cause instanceof Error ? cause.message : undefined, explain?.()];
      throw new Error([headline, ...details.filter(Boolean)].join('\n'), { cause });
    }
    await delay(everyMs ?? pauseMs);
  }
}

/** Waits for a promise, and rejects after `timeoutMs`. */
export async function within<T>(what: string, promise: Promise<T>, timeoutMs: number): Promise<T> {
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => late.reject(new Error(timedOut(what, timeoutMs))), timeoutMs);
  try {
    return await Promise.race([promise, late.promise]);
  } finally {
    clearTimeout(timer);
  }
}

/** Waits. Resolves early if the signal aborts. */
export async function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  await delay(ms, undefined, { signal }).catch(() => undefined);
}

function timedOut(what: string, timeoutMs: number): string {
  return `timed out after ${Math.round(timeoutMs / 1_000)} s: ${what}`;
}
