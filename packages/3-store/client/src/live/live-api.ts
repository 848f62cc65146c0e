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
