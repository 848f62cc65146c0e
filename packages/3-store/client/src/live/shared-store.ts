import { microtask, onAbort } from '@flotilla/runtime/internal';
import { inCallerContext } from '../request/caller-context.js';
import { DONE } from '../request/long-calls.js';
import type { LiveSnapshot, LiveStore } from './live-api.js';

/** Feeds a store until the signal aborts, or the store has ended. It must not reject. */
type Source<T> = (publish: (change: Change<T>) => void, signal: AbortSignal) => Promise<void>;
type Change<T> = Partial<Omit<LiveSnapshot<T>, 'heardAtMs'>>;

const EMPTY: LiveSnapshot<never> = /* @__PURE__ */ Object.freeze({
  value: undefined,
  error: undefined,
  connected: false,
  heardAtMs: undefined,
});

/**
 * A store whose subscribers share one run of a source. It keeps its value between runs.
 *
 * @param lastHeard When the source last heard from the cluster
 */
export function sharedStore<T>(source: Source<T>, lastHeard: () => number | undefined): LiveStore<T> {
  const subscribers = new Set<() => void>();
  let snapshot: LiveSnapshot<T> = EMPTY;
  let running: AbortController | undefined;
  /** Whether the source of the present run has ended. */
  let hasEnded = false;
  /** Wake the loops over `snapshots`. */
  const loops = new Set<() => void>();

  function publish(change: Change<T>): void {
    const { value, error, connected, ...earlier } = { ...snapshot, ...change };
    if (value === snapshot.value && error === snapshot.error && connected === snapshot.connected) return;
    let heardAtMs = value === snapshot.value ? earlier.heardAtMs : lastHeard();
    // A new snapshot for each sign of life would draw a quiet page again and again.
    const own: LiveSnapshot<T> = (snapshot = Object.freeze({
      value,
      error,
      connected,
      get heardAtMs() {
        return connected && snapshot === own ? (heardAtMs = lastHeard()) : heardAtMs;
      },
    }));
    // One that subscribes meanwhile has been called already.
    for (const notify of Array.from(subscribers)) if (subscribers.has(notify)) notify();
  }

  /** Runs in a microtask: StrictMode subscribes twice, and a server that renders unsubscribes at once. */
  function startOrStop(): void {
    if (subscribers.size === 0) {
      running?.abort(DONE);
      running = undefined;
      hasEnded = false;
      publish({ connected: false, error: undefined });
    } else if (running === undefined) {
      const { signal } = (running = new AbortController());
      void source((change) => {
        if (!signal.aborted) publish(change);
      }, signal).then(() => {
        hasEnded ||= !signal.aborted;
        for (const wake of loops) wake();
      });
    }
  }

  function subscribe(listener: (snapshot: LiveSnapshot<T>) => void): () => void {
    listener(snapshot);
    const notify = inCallerContext(() => callIsolated(listener, snapshot));
    subscribers.add(notify);
    microtask(startOrStop);
    return () => {
      if (subscribers.delete(notify)) microtask(startOrStop);
    };
  }

  const snapshots: LiveStore<T>['snapshots'] = async function* ({ signal } = {}) {
    let woken = Promise.withResolvers<void>();
    const wake = (): void => woken.resolve();
    const ends = [subscribe(wake), signal && onAbort(signal, wake)];
    loops.add(wake);
    try {
      for (let last; signal?.aborted !== true;) {
        if (last !== snapshot) yield (last = snapshot);
        else if (hasEnded) return;
        else await (woken = Promise.withResolvers()).promise;
      }
    } finally {
      loops.delete(wake);
      for (const end of ends) end?.();
    }
  };

  return { subscribe, snapshots, getSnapshot: () => snapshot, getServerSnapshot: () => EMPTY };
}

/** The error of one listener is reported as uncaught, and keeps neither the others nor the source from going on. */
export function callIsolated<T>(listener: (snapshot: T) => void, snapshot: T): void {
  try {
    listener(snapshot);
  } catch (error) {
    microtask(() => {
      throw error;
    });
  }
}
