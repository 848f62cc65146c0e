import type { BytesLike } from '../data/arguments.js';
import type { KeyValuePair } from '../data/key-value-pair.js';
import type { KeyCallOptions } from '../data/requests.js';

/** Options for `register`. */
export interface RegisterOptions extends KeyCallOptions {
  /** How long the key outlives this process, in ms (default 10,000; at least 1,000). */
  readonly ttlMs?: number;
}

/**
 * A key that exists as long as this process is alive and connected. After an interruption that was too long, it is
 * written again.
 */
export interface Registration extends AsyncDisposable {
  /** Changes the value. */
  update(value: BytesLike): Promise<void>;
  /** Deletes the key. Never rejects: a key that cannot be deleted now is gone after its time to live. */
  release(): Promise<void>;
}

/** A range of keys as it is now. Iterating gives the pairs by key, once as they are, and again after changes. */
export interface LiveView extends AsyncIterable<ReadonlyMap<string, KeyValuePair>>, AsyncDisposable {
  /** The pairs by key, ascending when first read. Empty until the first iteration has given them. */
  readonly pairs: ReadonlyMap<string, KeyValuePair>;
  close(): void;
}
