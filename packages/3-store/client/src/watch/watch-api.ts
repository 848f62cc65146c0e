import type { KeyValuePair } from '../data/key-value-pair.js';

/** Options for `watch`. */
export interface WatchOptions {
  /** Aborts the watch. The iteration then throws `Aborted`. */
  readonly signal?: AbortSignal | undefined;
  /** 0 (default): spread over all groups. Any other number lives in one group. */
  readonly keyspace?: number;
  /** The first revision to deliver. The keys must be in one group. Default: only future changes. */
  readonly startRevision?: number;
  /** Starts right after a range, scan or watch of the same keys. */
  readonly cursor?: string | undefined;
  /** Includes the previous pair in each event. */
  readonly prevKv?: boolean;
  /** Kinds of events to leave out. */
  readonly filters?: readonly ('put' | 'delete')[];
  /** Delivers empty batches periodically, so that the cursor advances. */
  readonly progress?: boolean;
  /**
   * Called when the watch has lost a server in one of its groups, and when servers follow all of them again. No change
   * is lost in between; it only comes later.
   */
  readonly onConnection?: (connected: boolean) => void;
}

/** One change of one key. */
export interface WatchedEvent {
  readonly type: 'put' | 'delete';
  /** The pair after the change. For a delete, only `key` and `modRevision` are meaningful. */
  readonly kv: KeyValuePair;
  /** The previous pair, if it was requested, existed and is not compacted. */
  readonly prevKv: KeyValuePair | undefined;
}

/** Events of one group, in order; a revision is never split between batches. */
export interface WatchBatch {
  readonly group: number;
  /** This batch completes the group's events up to and including this revision. */
  readonly revision: number;
  /** Empty in a progress notification. */
  readonly events: readonly WatchedEvent[];
}

/**
 * A watch over all groups that hold its keys. Iterating yields batches; events of one group come in order, each once,
 * also across broken connections and leader changes. Between groups there is no order. Iterate it once.
 */
export interface Watch extends AsyncIterable<WatchBatch>, AsyncDisposable {
  /** Resolves when the watch has started in every group. It sees all later changes. Rejects as the watch does. */
  readonly started: Promise<void>;
  /**
   * The position after the last delivered batch. Pass it to another watch to resume. It may be undefined before
   * `started`, but never after a batch.
   */
  readonly cursor: string | undefined;
  /**
   * The events alone, one by one. Do not use together with iterating batches. `cursor` moves a batch at a time, so
   * iterate over batches if you save it.
   */
  events(): AsyncIterable<WatchedEvent>;
  /** Requests a progress batch from every group. It arrives after all earlier events. */
  requestProgress(): void;
  /** Ends the watch; its iteration ends after the batches already received. */
  close(): void;
}

/** A watch that reports whether it is connected. */
export interface ConnectedWatch extends Watch {
  /** Whether a server follows every group for this watch. While it is false, changes come late. */
  readonly connected: boolean;
}
