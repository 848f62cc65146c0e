import { microtask } from '@flotilla/runtime/internal';
import { inCallerContext } from '../request/caller-context.js';
import { DONE } from '../request/long-calls.js';
import type { LiveSnapshot, LiveStore } from './live-api.js';

/** Feeds a store until the signal aborts. It must not reject. */
export type Source<T> = (publish: (change: Partial<LiveSnapshot<T>>) => void, signal: AbortSignal) => Promise<void>;

const EMPTY: LiveSnapshot<never> = /* @__PURE__ */ Object.freeze({
  value: undefined,
  error: undefined,
  connected: false,
});

/** A store whose subscribers share one run of a source. It keeps its value between runs. */
export function sharedStore<T>(source: Source<T>): LiveStore<T> {
  const subscribers = new Set<() => void>();
  let snapshot: LiveSnapshot<T> = EMPTY;
  let running: AbortController | undefined;

  function publish(change: Partial<LiveSnapshot<T>>): void {
    const next = { ...snapshot, ...change };
    if (next.value === snapshot.value && next.error === snapshot.error && next.connected === snapshot.connected) return;
    snapshot = Object.freeze(next);
    // One that subscribes meanwhile has been called already.
    for (const notify of Array.from(subscribers)) if (subscribers.has(notify)) notify();
  }

  /** Runs in a microtask: StrictMode subscribes twice, and a server that renders unsubscribes at once. */
  function startOrStop(): void {
    if (subscribers.size === 0) {
      running?.abort(DONE);
      running = undefined;
      publish({ connected: false, error: undefined });
    } else if (running === undefined) {
      const { signal } = (running = new AbortController());
      void source((change) => {
        if (!signal.aborted) publish(change);
      }, signal);
    }
  }

  return {
    subscribe(listener) {
      listener(snapshot);
      const notify = inCallerContext(() => callIsolated(listener, snapshot));
      subscribers.add(notify);
      microtask(startOrStop);
      return () => {
        if (subscribers.delete(notify)) microtask(startOrStop);
      };
    },
    getSnapshot: () => snapshot,
    getServerSnapshot: () => EMPTY,
  };
}

/** The error of one listener is reported as uncaught, and keeps neither the others nor the source from going on. */
function callIsolated<T>(listener: (snapshot: T) => void, snapshot: T): void {
  try {
    listener(snapshot);
  } catch (error) {
    microtask(() => {
      throw error;
    });
  }
}
