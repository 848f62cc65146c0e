/** What a store shows at one moment. Each change makes a new snapshot. */
export interface LiveSnapshot<T> {
  /** What `follow` yielded last; undefined before the first. It stays during an outage, and after an error. */
  readonly value: T | undefined;
  /**
   * Why the store has no current value, such as the error of its query. The store follows again after growing pauses,
   * and the next value clears the error. A refusal of access ends the store. A lost connection is not an error.
   */
  readonly error: Error | undefined;
  /** Whether changes arrive now. While it is false, `value` may be outdated. */
  readonly connected: boolean;
  /**
   * When the store last heard from the cluster while `value` was current, in ms as from `Date.now()`; undefined before
   * the first value. While the store is connected, this moves on without a new snapshot, also if nothing changes.
   */
  readonly heardAtMs: number | undefined;
}

/**
 * Live data for components: a store as Svelte's `$` and React's `useSyncExternalStore` expect it. It runs from its
 * first subscriber to its last. Its functions need no `this`.
 */
export interface LiveStore<T> {
  /** Calls the listener now, and after each change. Returns the function that unsubscribes. */
  readonly subscribe: (listener: (snapshot: LiveSnapshot<T>) => void) => () => void;
  readonly getSnapshot: () => LiveSnapshot<T>;
  /** Always the snapshot without a value, so that a server and the first render in the page agree. */
  readonly getServerSnapshot: () => LiveSnapshot<T>;
  /**
   * Subscribes for as long as a loop runs. It yields the present snapshot, and then the newest after each change. It
   * never throws, and ends with the store or when the signal aborts.
   */
  readonly snapshots: (options?: { readonly signal?: AbortSignal }) => AsyncGenerator<LiveSnapshot<T>, void, undefined>;
}

/** What `follow` returns: iterate over it, or subscribe to it. */
export interface Live<T> extends AsyncIterable<T>, LiveStore<T> {}

/** Options for `follow`. */
export interface FollowOptions {
  /** Ends the iteration and the store. */
  readonly signal?: AbortSignal;
  /** Called with true when changes begin to arrive, and with false when they stop, as during an outage. */
  readonly onConnection?: (connected: boolean) => void;
}
