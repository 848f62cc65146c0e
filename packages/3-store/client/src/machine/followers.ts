import { isFlotillaError } from '@flotilla/errors';
import { copyInSteps, inSlices, isEqual } from '@flotilla/machine-format/internal';
import { onAbort, type Runtime, turn } from '@flotilla/runtime/internal';
import { callAborted } from '../client-errors.js';
import { backoffMs, WATCH_BACKOFF } from '../connection/backoff.js';
import type { BasicCalls } from '../core/basic-client.js';
import { connectionReports } from '../live/connection-reports.js';
import type { FollowOptions } from '../live/live-api.js';
import { pause } from '../request/long-calls.js';
import { isPassing, limitWaitMs } from '../request/retry-rules.js';
import type { Pairs, StateReader } from './instance-reader.js';

/** One watch of an instance, and its newest state. */
interface Feed {
  readonly closed: AbortController;
  /** Wakes each follower. */
  readonly followers: Set<() => void>;
  /** Later states are patched from it, so followers get only copies. */
  state?: object;
  /** The last comparison of a follower's state with that one, since most followers have the same. */
  compared?: { readonly with: object; readonly isEqual: boolean } | undefined;
  /** The revision of that state's last change; 0 if the instance does not exist. */
  revision?: number;
  isConnected?: boolean;
  end?: { readonly error?: unknown };
}

/** The followers of instances in one process. Those of one key share a watch, and each state is decoded once. */
export class Followers {
  readonly #client: BasicCalls;
  readonly #runtime: Runtime;
  readonly #readerOf: (headKey: string) => StateReader;
  readonly #feeds = new Map<string, Feed>();
  /** The states whose copy takes more than one step. */
  readonly #largeStates = new WeakSet<object>();
  /** The last copy in turn that was started. */
  #copying: Promise<unknown> = Promise.resolve();

  constructor(client: BasicCalls, runtime: Runtime, readerOf: (headKey: string) => StateReader) {
    this.#client = client;
    this.#runtime = runtime;
    this.#readerOf = readerOf;
  }

  /**
   * Yields a copy of the state, and again when it differs. The first one has every command that was answered before.
   */
  async *statesOf(headKey: string, { signal, onConnection }: FollowOptions): AsyncGenerator<object, void, undefined> {
    const running = this.#feeds.get(headKey);
    const feed = running ?? this.#open(headKey);
    let woken = Promise.withResolvers<void>();
    const report = connectionReports(onConnection);
    const wake = (): void => {
      woken.resolve();
      report(feed.isConnected === true && feed.followers.has(wake));
    };
    const leave = (): void => {
      if (feed.followers.delete(wake) && feed.followers.size === 0) this.#close(headKey, feed);
      wake();
    };
    feed.followers.add(wake);
    wake();
    const forgetSignal = signal && onAbort(signal, leave);
    try {
      const isCurrent = running && this.#currencyCheck(headKey, feed, signal);
      for (let last: object | undefined; ; await woken.promise) {
        woken = Promise.withResolvers();
        if (signal?.aborted === true) throw callAborted('following the instance', signal.reason, 'definite');
        if (feed.end !== undefined && 'error' in feed.end) throw feed.end.error;
        if (feed.end !== undefined) return;
        if (feed.state === last || (last === undefined && (await isCurrent?.()) === false)) continue;
        const isNew = last === undefined || !isEqualToNewest(feed, last);
        last = feed.state as object;
        if (isNew) yield this.#copyOf(last);
      }
    } finally {
      forgetSignal?.();
      leave();
    }
  }

  /** Large states are copied one at a time and with pauses, so that many followers do not stall their process. */
  #copyOf(state: object): object | Promise<object> {
    const steps = copyInSteps(state);
    if (!this.#largeStates.has(state)) {
      const first = steps.next();
      if (first.done === true) return first.value;
      this.#largeStates.add(state);
    }
    const copy = this.#copying.then(() => turn(this.#runtime)).then(() => inSlices(this.#runtime, steps));
    this.#copying = copy.then(() => undefined);
    return copy;
  }

  /** A watch that runs already may lag. The check says whether it has reached the moment of its first use. */
  #currencyCheck(headKey: string, feed: Feed, signal: AbortSignal | undefined): () => Promise<boolean> {
    let wanted = 0;
    return async () => {
      // A missing head has no revision to compare.
      if (wanted === 0 || feed.revision === 0) wanted = await this.#headRevision(headKey, signal);
      return wanted === 0 ? feed.revision === 0 : (feed.revision ?? 0) >= wanted;
    };
  }

  /** Unlike `get`, a live view waits through an outage. */
  async #headRevision(key: string, signal: AbortSignal | undefined): Promise<number> {
    for await (const pairs of this.#client.follow({ key }, signal && { signal }))
      return pairs.get(key)?.modRevision ?? 0;
    return 0;
  }

  #open(headKey: string): Feed {
    const feed: Feed = { closed: new AbortController(), followers: new Set() };
    this.#feeds.set(headKey, feed);
    void this.#receive(headKey, feed);
    return feed;
  }

  async #receive(headKey: string, feed: Feed): Promise<void> {
    const reader = this.#readerOf(headKey);
    const { signal } = feed.closed;
    const onConnection = (isConnected: boolean): void => {
      feed.isConnected = isConnected;
      for (const wake of feed.followers) wake();
    };
    try {
      for await (const pairs of this.#client.follow(reader.range, { signal, onConnection })) {
        const revision = revisionOf(pairs, headKey, feed.revision);
        const state = revision === feed.revision ? undefined : await this.#stateOf(reader, pairs, signal);
        if (state === undefined) continue;
        feed.state = state;
        feed.compared = undefined;
        feed.revision = revision;
        for (const wake of feed.followers) wake();
      }
      feed.end = {};
    } catch (error) {
      feed.end = { error };
    }
    this.#close(headKey, feed);
    for (const wake of feed.followers) wake();
  }

  /**
   * Like the watch, it waits through a passing failure. Undefined if the pairs are outdated, or the client is closed.
   */
  async #stateOf(reader: StateReader, pairs: Pairs, signal: AbortSignal): Promise<object | undefined> {
    for (let failures = 1; !signal.aborted; failures++) {
      try {
        return await reader.stateOf(pairs, { signal });
      } catch (error) {
        if (!isFlotillaError(error) || !isPassing(error)) throw error;
        if (error.code === 'Shutdown') break;
        await pause(this.#runtime, limitWaitMs(error) || backoffMs(this.#runtime, WATCH_BACKOFF, failures), signal);
      }
    }
    return undefined;
  }

  #close(headKey: string, feed: Feed): void {
    if (this.#feeds.get(headKey) === feed) this.#feeds.delete(headKey);
    feed.closed.abort();
  }
}

/** Staged parts change no state. Those that an import overwrites after its head may. */
function revisionOf(pairs: Pairs, headKey: string, known: number = 0): number {
  let revision = pairs.get(headKey)?.modRevision ?? 0;
  if (revision === 0 || revision > known) return revision;
  for (const { version, modRevision } of pairs.values()) if (version > 1) revision = Math.max(revision, modRevision);
  return revision;
}

function isEqualToNewest(feed: Feed, state: object): boolean {
  if (feed.compared?.with !== state) feed.compared = { with: state, isEqual: isEqual(state, feed.state) };
  return feed.compared.isEqual;
}
