import type { Runtime } from '@flotilla/runtime';
import { DONE, linkedAbort, pause } from '../request/long-calls.js';

/** A leader keeps a revision for three times as long after a read of it, in ms. */
const RENEW_MS = 5_000;
/** A scan whose caller takes no pair for this long may have been abandoned, and gives up its history, in ms. */
const IDLE_MS_MAX = 600_000;

/**
 * Tells the leaders that a scan still needs its revisions. Its pages alone would not: the caller may be slow, the pages
 * of one group may be far apart, and followers may serve them.
 */
export class HistoryHold {
  readonly #runtime: Runtime;
  readonly #renew: (signal: AbortSignal) => Promise<unknown>;
  readonly #signals: readonly (AbortSignal | undefined)[];
  #running: AbortController | undefined;
  #idleMs = 0;

  /**
   * @param renew Reads each revision from its leader, and never rejects
   * @param signals Each of them ends the hold
   */
  constructor(
    runtime: Runtime,
    renew: (signal: AbortSignal) => Promise<unknown>,
    signals: readonly (AbortSignal | undefined)[],
  ) {
    this.#runtime = runtime;
    this.#renew = renew;
    this.#signals = signals;
  }

  /** Call it whenever the scan moves on. @param isUrgent A hold that starts does not wait for its first renewal */
  keep(isUrgent: boolean): void {
    this.#idleMs = 0;
    if (this.#running !== undefined) return;
    this.#running = linkedAbort(...this.#signals);
    void this.#run(this.#running.signal, isUrgent);
  }

  release(): void {
    this.#running?.abort(DONE);
    this.#running = undefined;
  }

  async #run(signal: AbortSignal, isUrgent: boolean): Promise<void> {
    if (!isUrgent) await pause(this.#runtime, RENEW_MS, signal);
    for (; !signal.aborted; this.#idleMs += RENEW_MS) {
      if (this.#idleMs > IDLE_MS_MAX) return this.release();
      // A group that is down must not delay the renewals of the others.
      void this.#renew(signal);
      await pause(this.#runtime, RENEW_MS, signal);
    }
  }
}
