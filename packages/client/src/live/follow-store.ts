import { withCallerContext } from '../request/caller-context.js';
import { DONE, linkedAbort } from '../request/long-calls.js';
import type { FollowOptions, Live, LiveStore } from './live-api.js';
import { sharedStore } from './shared-store.js';

/** Begins one iteration of a `follow`. */
type Follow<T, Options> = (options: Options) => AsyncIterable<T>;

/** Offers a `follow` both as an iterable and as a store. */
export function liveOf<T, Options extends FollowOptions>(follow: Follow<T, Options>, given: Options): Live<T> {
  const options = withCallerContext(given);
  return { ...followStore(follow, options), [Symbol.asyncIterator]: () => follow(options)[Symbol.asyncIterator]() };
}

/** A store that iterates while it has subscribers. An abort ends it without an error. */
export function followStore<T, Options extends FollowOptions>(
  follow: Follow<T, Options>,
  options: Options,
): LiveStore<T> {
  return sharedStore<T>(async (publish, unsubscribed) => {
    const end = linkedAbort(unsubscribed, options.signal);
    const { signal } = end;
    // The value of an earlier run is outdated, so the store is not connected before it has a new one.
    let [isWatched, hasValue] = [false, false];
    const onConnection = (connected: boolean): void => {
      isWatched = connected && !signal.aborted;
      publish({ connected: isWatched && hasValue });
      options.onConnection?.(connected);
    };
    try {
      for await (const value of follow({ ...options, signal, onConnection })) {
        hasValue = true;
        publish({ value, connected: isWatched });
      }
    } catch (error) {
      if (!signal.aborted) publish({ error: error as Error, connected: false });
    }
    end.abort(DONE);
    publish({ connected: false });
  });
}
