import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { groupOfKeyspace } from '@flotilla/protocol/internal';
import { delay, onAbort, type Runtime } from '@flotilla/runtime';
import { callAborted, callTimedOut, clientClosed } from '../client-errors.js';
import type { ClientContext } from '../cluster-view/cluster-view.js';
import { type Backoff, backoffMs } from '../connection/backoff.js';
import type { CallOptions } from '../data/requests.js';
import { isPassing, limitWaitMs } from './retry-rules.js';

/** Backoff between two requests, each of which has made its own retries. */
const BACKOFF: Backoff = { firstMs: 50, maxMs: 500 };

/** The reason of an internal abort, which no caller sees. The default reason would cost a stack trace. */
export const DONE: Error = new Error('done');

/** A controller that also aborts when one of `signals` does. Abort it after use, which detaches it from them. */
export function linkedAbort(...signals: readonly (AbortSignal | undefined)[]): AbortController {
  const controller = new AbortController();
  for (const signal of signals) {
    if (signal === undefined || controller.signal.aborted) continue;
    const abort = (): void => controller.abort(signal.reason);
    if (signal.aborted) abort();
    else onAbort(controller.signal, onAbort(signal, abort));
  }
  return controller;
}

/** Waits for `ms`, or until the signal aborts. An abort is not an error: the caller's loop checks the signal. */
export function pause(runtime: Runtime, ms: number, signal: AbortSignal): Promise<void> {
  return delay(runtime, ms, signal).catch(() => undefined);
}

/** Settles as the promise does, or rejects with the signal's reason if that aborts first. */
export function untilAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) reject(signal.reason);
    void promise.then(resolve, reject).finally(onAbort(signal, () => reject(signal.reason)));
  });
}

/** Runs calls that consist of several requests. They end with Shutdown as soon as the client begins to close. */
export class LongCalls {
  readonly #context: ClientContext;
  readonly #closing = new AbortController();

  constructor(context: ClientContext) {
    this.#context = context;
  }

  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  close(): void {
    this.#closing.abort(DONE);
  }

  /** Runs a call that fails as a single request does. Each request gets the time that is left. */
  async withinTimeout<T>(operation: string, options: CallOptions, work: (call: CallOptions) => Promise<T>): Promise<T> {
    const { runtime, settings } = this.#context;
    const deadline = runtime.now() + (options.timeoutMs ?? settings.requestTimeoutMs);
    const end = linkedAbort(this.closing, options.signal);
    try {
      return await work({
        signal: end.signal,
        get timeoutMs() {
          return Math.max(1, Math.round(deadline - runtime.now()));
        },
      });
    } catch (error) {
      if (!this.closing.aborted) throw error;
      throw clientClosed(operation, isFlotillaError(error) ? error.outcome : 'definite');
    } finally {
      end.abort(DONE);
    }
  }

  /**
   * Runs a call that has no timeout by default. The work must end when its signal aborts, and undo its writes.
   *
   * @param cause Explains a timeout
   */
  async wait<T>(
    operation: string,
    { signal, timeoutMs = Infinity }: CallOptions,
    work: (signal: AbortSignal) => Promise<T>,
    cause: () => FlotillaError | undefined,
  ): Promise<T> {
    const end = linkedAbort(this.closing, signal);
    const expire = (): void => end.abort(callTimedOut(operation, timeoutMs, 'definite', cause()));
    const timer = timeoutMs === Infinity ? undefined : this.#context.runtime.setTimer(timeoutMs, expire);
    try {
      end.signal.throwIfAborted();
      return await work(end.signal);
    } catch (error) {
      if (this.closing.aborted) throw clientClosed(operation, 'definite');
      if (signal?.aborted === true) throw callAborted(operation, signal.reason, 'definite');
      throw end.signal.aborted ? end.signal.reason : error;
    } finally {
      timer?.cancel();
      end.abort(DONE);
    }
  }

  /** Repeats an attempt through outages, until it succeeds, the signal aborts, or waiting cannot help. */
  async retry<T>(keyspace: number, signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
    const { runtime } = this.#context;
    for (let failures = 1; ; failures++) {
      try {
        return await attempt();
      } catch (error) {
        if (signal.aborted || !isFlotillaError(error) || !this.#isTransient(error, keyspace)) throw error;
      }
      await delay(runtime, backoffMs(runtime, BACKOFF, failures), signal);
    }
  }

  #isTransient(error: FlotillaError, keyspace: number): boolean {
    const pinned = groupOfKeyspace(keyspace);
    if (pinned !== undefined && this.#context.view.routing?.groups.has(pinned) !== true) return false;
    if ((limitWaitMs(error) ?? 0) > this.#context.settings.requestTimeoutMs) return false;
    // A new attempt has a new session, and reads at a new revision.
    if (['SessionExpired', 'Compacted', 'FutureRevision'].includes(error.code)) return true;
    return isPassing(error);
  }
}
