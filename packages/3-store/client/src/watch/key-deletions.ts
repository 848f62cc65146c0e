import type { FlotillaError } from '@flotilla/errors';
import { type KeyRange, prefixRange, rangeOperation } from '@flotilla/protocol/internal';
import { onAbort } from '@flotilla/runtime';
import type { ClientContext } from '../cluster-view/cluster-view.js';
import type { Destination } from '../data/destination.js';
import { losslessText } from '../data/arguments.js';
import { spreadOf, wholeGroup } from '../data/spread.js';
import type { LeaseCalls } from '../lease/lease-calls.js';
import type { LongCalls } from '../request/long-calls.js';
import { GroupWatch } from './group-watch.js';

/** Keys with a watch of their own. A node takes 4,096 watches of a connection, the program's included. */
const KEY_WATCHES_MAX = 1_024;

/** A key whose deletion is awaited. */
export interface WatchedKey {
  /** A lease of the key's vShard. */
  readonly lease: { readonly keyspace: number; readonly id: number };
  readonly key: Uint8Array;
  /** The prefix of the key and of others like it. */
  readonly prefix: Uint8Array;
}

export interface KeyDeletionsOptions extends ClientContext {
  readonly calls: LeaseCalls;
  readonly long: LongCalls;
}

interface Listener {
  readonly since: number;
  /** @param revision The revision of the deletion; undefined if only a read can tell */
  resolve(revision: number | undefined): void;
  reject(error: FlotillaError): void;
}

/** A watch on deletions, with its listeners by key. */
interface Feed {
  readonly name: string;
  readonly isPrefix: boolean;
  readonly watch: GroupWatch;
  /** The only part of the watch. */
  readonly part: number;
  readonly listeners: Map<string, Set<Listener>>;
}

/**
 * Tells locks and registrations when a key is deleted, for any number of keys. The first ones get a watch each. The
 * others share one watch per group and prefix, which also receives the deletions of other clients. None of these count
 * against the program's `watchesMax`.
 */
export class KeyDeletions {
  readonly #options: KeyDeletionsOptions;
  readonly #feeds = new Map<string, Feed>();

  constructor(options: KeyDeletionsOptions) {
    this.#options = options;
  }

  /** Why no node serves a watch of a group, or of any; undefined if all are served. */
  waitingFor(group?: number): FlotillaError | undefined {
    for (const { watch, part } of this.#feeds.values()) {
      if (watch.waitingFor !== undefined && (group === undefined || group === watch.groupOf(part)))
        return watch.waitingFor;
    }
    return undefined;
  }

  /** A former leader may fall behind, and report a deletion long after another client got the lock. */
  followLeaders(): void {
    for (const { watch } of this.#feeds.values()) watch.followLeader();
  }

  /**
   * Waits, through any outage, until a key that existed at `revision` is deleted. Resolves to a revision at or after
   * the deletion. Rejects if the signal aborts, or if no node accepts this client.
   */
  async wait(target: WatchedKey, revision: number, signal: AbortSignal): Promise<number> {
    const key = losslessText(target.key);
    for (let since = revision; ;) {
      signal.throwIfAborted();
      const feed = this.#feedOf(target, key, since);
      const { promise, resolve, reject } = Promise.withResolvers<number | undefined>();
      // The watch may fail during the read below.
      promise.catch(() => undefined);
      const leave = this.#listen(feed, key, { since, resolve, reject });
      const forget = onAbort(signal, () => resolve(undefined));
      try {
        // The watch of a prefix may have passed the deletion already.
        if (feed.isPrefix && feed.watch.through(feed.part) > since) {
          const read = await this.#read(target, since, signal);
          if (read.isDeleted) return read.revision;
        }
        const deletedAt = await promise;
        if (deletedAt !== undefined) return deletedAt;
      } finally {
        forget();
        leave();
      }
      signal.throwIfAborted();
      const read = await this.#read(target, since, signal);
      if (read.isDeleted) return read.revision;
      since = read.revision;
    }
  }

  async #read(
    { lease, key }: WatchedKey,
    since: number,
    signal: AbortSignal,
  ): Promise<{ readonly revision: number; readonly isDeleted: boolean }> {
    const { calls, long } = this.#options;
    const operation = rangeOperation({ key, end: undefined }, { keysOnly: true });
    const { answer, revision } = await long.retry(lease.keyspace, signal, () =>
      calls.range(operation, lease, Infinity, { signal }),
    );
    return { revision, isDeleted: (answer.kvs[0]?.createRevision ?? Infinity) > since };
  }

  #feedOf({ lease: { keyspace, id }, key, prefix }: WatchedKey, keyText: string, since: number): Feed {
    const { view, calls } = this.#options;
    const group = calls.groupOf(keyspace, id);
    const ownName = `${keyspace} ${keyText}`;
    const isPrefix = group !== undefined && this.#feeds.size >= KEY_WATCHES_MAX && !this.#feeds.has(ownName);
    const name = isPrefix ? `${keyspace}/${group} ${losslessText(prefix)}` : ownName;
    const known = this.#feeds.get(name);
    if (known !== undefined) return known;
    const range = isPrefix ? prefixRange(prefix) : { key, end: undefined };
    const to = isPrefix && keyspace === 0 ? wholeGroup(view, group) : spreadOf(view, keyspace, range).destinations[0];
    return this.#open(name, keyspace, range, to as Destination, since + 1);
  }

  #open(name: string, keyspace: number, range: KeyRange, to: Destination, startRevision: number): Feed {
    const watch = new GroupWatch({
      ...this.#options,
      destinations: [to],
      startOf: () => startRevision,
      spec: { keyspace, range, prevKv: false, noPut: true, noDelete: false, progress: false },
      owner: {
        events: (_part, events) => {
          for (const { kv } of events) {
            for (const { since, resolve } of feed.listeners.get(losslessText(kv.key)) ?? []) {
              if (kv.modRevision > since) resolve(kv.modRevision);
            }
          }
        },
        forked: () => this.#end(feed),
        failed: (error) => this.#end(feed, error.code === 'Compacted' ? undefined : error),
      },
    });
    const feed: Feed = {
      name,
      isPrefix: range.end !== undefined,
      watch,
      part: watch.parts[0] as number,
      listeners: new Map(),
    };
    this.#feeds.set(name, feed);
    return feed;
  }

  /** Returns the function that removes the listener. The watch ends with its last listener. */
  #listen(feed: Feed, key: string, listener: Listener): () => void {
    const listeners = feed.listeners.get(key) ?? new Set();
    feed.listeners.set(key, listeners.add(listener));
    feed.watch.run();
    return () => {
      listeners.delete(listener);
      if (listeners.size === 0) feed.listeners.delete(key);
      if (feed.listeners.size === 0) this.#end(feed);
    };
  }

  /** Without an error, the listeners read their keys and watch again. */
  #end(feed: Feed, error?: FlotillaError): void {
    feed.watch.end();
    if (this.#feeds.get(feed.name) === feed) this.#feeds.delete(feed.name);
    for (const listeners of feed.listeners.values()) {
      for (const { resolve, reject } of listeners) {
        if (error === undefined) resolve(undefined);
        else reject(error);
      }
    }
  }
}
