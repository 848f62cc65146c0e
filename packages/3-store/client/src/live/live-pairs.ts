import { isFlotillaError } from '@flotilla/errors/internal';
import { onAbort } from '@flotilla/runtime';
import { callAborted, clientClosed } from '../client-errors.js';
import type { Coordination } from '../coordination.js';
import { type KeySelector, rangeOf } from '../data/key-selector.js';
import { losslessText } from '../data/arguments.js';
import { detachedPair, type KeyValuePair } from '../data/key-value-pair.js';
import { checkCall, FOLLOW_RULES } from '../data/option-rules.js';
import type { KeyCallOptions } from '../data/requests.js';
import { withCallerContext } from '../request/caller-context.js';
import { DONE, linkedAbort } from '../request/long-calls.js';
import { followStore } from './follow-store.js';
import type { FollowOptions, Live } from './live-api.js';
import { MapVersions } from './map-versions.js';

type Pairs = ReadonlyMap<string, KeyValuePair>;

/** Options for the `follow` of keys. */
export interface FollowKeysOptions extends KeyCallOptions, FollowOptions {}

/**
 * A live copy of a range. It gives its pairs by key: first the current ones, then a new map after each change. Earlier
 * maps stay as they are. Above 1,000 keys they share their pairs, and `structuredClone` needs `new Map(pairs)`.
 */
export interface LiveView extends Live<ReadonlyMap<string, KeyValuePair>>, AsyncDisposable {
  /** The pairs by key, ascending when first read. Empty until the first iteration has yielded them. */
  readonly pairs: ReadonlyMap<string, KeyValuePair>;
  /** Ends the iteration and the store. */
  close(): void;
}

type Parts = Pick<Coordination, 'client' | 'long' | 'outage' | 'runtime' | 'view'>;

const OPERATION = 'following the keys';

/**
 * The pairs that a reader has, and the changes since. The pairs only change when the reader asks, and only the last
 * change of each key is kept, so a slow reader skips states.
 */
class PendingChanges {
  readonly #versions = new MapVersions<KeyValuePair>();
  /** Resolves when there is something to take. */
  ready: PromiseWithResolvers<void> = Promise.withResolvers();
  /** Undefined: the key was deleted. */
  readonly #changes = new Map<string, KeyValuePair | undefined>();

  set(key: Uint8Array, pair: KeyValuePair | undefined): void {
    const text = losslessText(key);
    if (pair === undefined && !this.#versions.latest.has(text)) this.#changes.delete(text);
    else this.#changes.set(text, pair);
  }

  replaceAll(pairs: readonly KeyValuePair[]): void {
    this.#changes.clear();
    for (const key of this.#versions.latest.keys()) this.#changes.set(key, undefined);
    for (const pair of pairs) this.set(pair.key, pair);
  }

  take(): Pairs {
    const pairs = this.#versions.apply(this.#changes);
    this.#changes.clear();
    this.ready = Promise.withResolvers();
    return pairs;
  }
}

/** Pairs of a range in memory, kept up to date by a watch. */
export class LivePairs implements LiveView {
  readonly subscribe: LiveView['subscribe'];
  readonly getSnapshot: LiveView['getSnapshot'];
  readonly getServerSnapshot: LiveView['getServerSnapshot'];
  readonly snapshots: LiveView['snapshots'];
  readonly #parts: Parts;
  readonly #selector: KeySelector;
  readonly #options: FollowKeysOptions;
  readonly #closed = new AbortController();
  /** The end of a loop ends all loops over this view, but not its store. */
  readonly #iterated = new AbortController();
  #pairs: Pairs = new Map();

  /** @internal With a tag, Vue does not wrap this object in a Proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'LiveView';
  }

  /** @throws {FlotillaError} InvalidArgument */
  constructor(parts: Parts, selector: KeySelector, options: FollowKeysOptions) {
    checkCall(options, FOLLOW_RULES);
    const { key, end } = rangeOf(selector);
    this.#parts = parts;
    this.#selector = end === undefined ? key : { key, end };
    this.#options = withCallerContext(options);
    const { runtime, long, view } = parts;
    const closed = this.#closed.signal;
    const owner = { runtime, closing: () => AbortSignal.any([long.closing, closed]), heardAtMs: () => view.heardAtMs };
    const store = followStore(
      (given) => this.#follow(given, closed),
      this.#options,
      () => owner,
    );
    this.subscribe = store.subscribe;
    this.getSnapshot = store.getSnapshot;
    this.getServerSnapshot = store.getServerSnapshot;
    this.snapshots = store.snapshots;
  }

  get pairs(): Pairs {
    return this.#pairs;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Pairs, void, undefined> {
    try {
      yield* this.#follow(this.#options, this.#iterated.signal);
    } finally {
      this.#iterated.abort(DONE);
    }
  }

  async *#follow(options: FollowKeysOptions, closed: AbortSignal): AsyncGenerator<Pairs, void, undefined> {
    const { closing } = this.#parts.long;
    const { signal: given } = options;
    if (closing.aborted && !closed.aborted) throw clientClosed(OPERATION, 'definite');
    const end = linkedAbort(closed, closing, given);
    const { signal } = end;
    const changes = new PendingChanges();
    onAbort(signal, () => changes.ready.resolve());
    this.#receive(changes, { ...options, signal }).catch((error: unknown) => end.abort(error));
    try {
      while (!signal.aborted) {
        await changes.ready.promise;
        if (!signal.aborted) yield (this.#pairs = changes.take());
      }
      if (signal.reason === DONE) return;
      throw given?.aborted === true ? callAborted(OPERATION, given.reason, 'definite') : signal.reason;
    } finally {
      end.abort(DONE);
    }
  }

  /** Receives changes at the pace of the cluster, whatever the reader does. Ends by rejecting. */
  async #receive(changes: PendingChanges, { onConnection, ...call }: FollowKeysOptions): Promise<never> {
    const { client, long, outage } = this.#parts;
    const { keyspace = 0 } = call;
    for (;;) {
      const cursor = await long.wait(
        OPERATION,
        call,
        (signal) => long.retry(keyspace, signal, () => this.#read(changes, { ...call, signal })),
        () => outage(keyspace),
      );
      const watched = { ...call, cursor, ...(onConnection && { onConnection }) };
      try {
        for await (const { events } of client.watch(this.#selector, watched)) {
          for (const { type, kv } of events) changes.set(kv.key, type === 'put' ? detachedPair(kv) : undefined);
          changes.ready.resolve();
        }
      } catch (error) {
        // History that the watch still needed is gone: everything is read again.
        if (!isFlotillaError(error, 'Compacted')) throw error;
      }
    }
  }

  /** Reads the whole range, and returns the cursor from which a watch misses nothing. */
  async #read(changes: PendingChanges, call: KeyCallOptions): Promise<string> {
    const pairs: KeyValuePair[] = [];
    let cursor: string | undefined;
    for (let more = true; more;) {
      const page = await this.#parts.client.range(this.#selector, cursor === undefined ? call : { ...call, cursor });
      pairs.push(...page.kvs);
      ({ cursor, more } = page);
    }
    changes.replaceAll(pairs);
    changes.ready.resolve();
    return cursor as string;
  }

  close(): void {
    this.#closed.abort(DONE);
    this.#iterated.abort(DONE);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }
}
