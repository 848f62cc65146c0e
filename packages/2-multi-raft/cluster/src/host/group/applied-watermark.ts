import { type FlotillaError, invariant } from '@flotilla/errors';
import { onAbort } from '@flotilla/runtime';
import { abortedByCaller } from '../errors.js';

/** How a wait for an index ended: its effects are visible, or the group was dropped from this node. */
export type AppliedOutcome = 'reached' | 'gone';

interface Watcher {
  readonly index: number;
  readonly resolve: (outcome: AppliedOutcome) => void;
  readonly reject: (error: FlotillaError) => void;
}

/**
 * The highest index whose effects are visible on this node, and its waiters. It only grows: after a batch is applied,
 * and after a snapshot is restored.
 */
export class AppliedWatermark {
  #index: number;
  /** Sorted by descending index, so that the next ones to wake are at the end. */
  #watchers: Watcher[] = [];
  #ended: 'no' | 'gone' | (() => FlotillaError) = 'no';

  constructor(index: number) {
    this.#index = index;
  }

  get index(): number {
    return this.#index;
  }

  /** The number of waiters. */
  get watching(): number {
    return this.#watchers.length;
  }

  /** Advances the index and wakes its waiters. */
  advance(index: number): void {
    invariant(index >= this.#index, () => `the applied index would fall from ${this.#index} to ${index}`);
    this.#index = index;
    for (;;) {
      const watcher = this.#watchers[this.#watchers.length - 1];
      if (watcher === undefined || watcher.index > index) return;
      this.#watchers.pop();
      watcher.resolve('reached');
    }
  }

  /** Resolves all waiters with `gone`, because the group was dropped from this node. */
  gone(): void {
    this.#ended = 'gone';
    for (const watcher of this.#watchers.splice(0)) watcher.resolve('gone');
  }

  /** Fails all waiters, because the node stops. */
  shutdown(error: () => FlotillaError): void {
    this.#ended = error;
    for (const watcher of this.#watchers.splice(0)) watcher.reject(error());
  }

  /** Resolves when the mark is at or above `index`, or the group is gone; rejects with Aborted or Shutdown. */
  wait(index: number, signal?: AbortSignal): Promise<AppliedOutcome> {
    if (this.#ended === 'gone') return Promise.resolve('gone');
    if (this.#index >= index) return Promise.resolve('reached');
    if (this.#ended !== 'no') return Promise.reject(this.#ended());
    if (signal?.aborted === true) return Promise.reject(abortedByCaller(`waiting for index ${index}`, signal));
    return new Promise((resolve, reject) => {
      const watcher: Watcher = {
        index,
        resolve: (outcome) => {
          unwatch?.();
          resolve(outcome);
        },
        reject: (error) => {
          unwatch?.();
          reject(error);
        },
      };
      const unwatch =
        signal &&
        onAbort(signal, () => {
          this.#watchers = this.#watchers.filter((other) => other !== watcher);
          reject(abortedByCaller(`waiting for index ${index}`, signal));
        });
      this.#insert(watcher);
    });
  }

  #insert(watcher: Watcher): void {
    let at = this.#watchers.length;
    while (at > 0 && (this.#watchers[at - 1] as Watcher).index < watcher.index) at--;
    this.#watchers.splice(at, 0, watcher);
  }
}
