import { isFlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import { refusesClient } from '../client-errors.js';
import { type Backoff, backoffMs } from '../connection/backoff.js';
import { withCallerContext } from '../request/caller-context.js';
import { DONE, linkedAbort, pause } from '../request/long-calls.js';
import type { FollowOptions, Live, LiveStore } from './live-api.js';
import { sharedStore } from './shared-store.js';

/** The pauses after errors. At the longest, a failing store asks as often as an idle one polls. */
const BACKOFF: Backoff = { firstMs: 1_000, maxMs: 15_000 };
/** Beside a refusal of the client itself, these end a store. */
const FINAL_CODES: readonly string[] = ['PermissionDenied', 'KeyspaceDropped', 'Shutdown'];

/** Begins one iteration of a `follow`. */
type Follow<T, Options> = (options: Options) => AsyncIterable<T>;

/** The client or member of a store. */
export interface StoreOwner {
  readonly runtime: Runtime;
  /** Aborts when it begins to close. */
  readonly closing: () => AbortSignal;
  /** By the wall clock. Without it, the cluster is on this computer, and is heard whenever the store is connected. */
  readonly heardAtMs?: () => number;
}

/** Undefined as long as the store has no client. */
type OwnerSource = () => StoreOwner | undefined;

/** Offers a `follow` both as an iterable and as a store. */
export function liveOf<T, Options extends FollowOptions>(
  follow: Follow<T, Options>,
  given: Options,
  ownerOf: OwnerSource,
): Live<T> {
  const options = withCallerContext(given);
  const store = followStore(follow, options, ownerOf);
  return { ...store, [Symbol.asyncIterator]: () => follow(options)[Symbol.asyncIterator]() };
}

/**
 * A store that iterates while it has subscribers. It shows an error until it has a value again, since another release
 * or another state may mend a query. An abort ends it without an error.
 */
export function followStore<T, Options extends FollowOptions>(
  follow: Follow<T, Options>,
  options: Options,
  ownerOf: OwnerSource,
): LiveStore<T> {
  const lastHeard = (): number | undefined => {
    const owner = ownerOf();
    // The clock may have been set back since.
    return owner && Math.min(owner.runtime.wallClock(), owner.heardAtMs?.() ?? Infinity);
  };
  return sharedStore<T>(async (publish, unsubscribed) => {
    const end = linkedAbort(unsubscribed, options.signal);
    const { signal } = end;
    // The value of an earlier run is outdated, so the store is not connected before it has a new one.
    let [isWatched, hasValue, toldConnected, failures] = [false, false, false, 0];
    /** An attempt that only meets the error again is not a connection. */
    const tell = (): void => {
      const connected = isWatched && failures === 0;
      if (connected !== toldConnected) options.onConnection?.((toldConnected = connected));
    };
    const onConnection = (connected: boolean): void => {
      isWatched = connected && !signal.aborted;
      publish({ connected: isWatched && hasValue });
      tell();
    };
    for (let goesOn = true; goesOn;) {
      try {
        for await (const value of follow({ ...options, signal, onConnection })) {
          [hasValue, failures] = [true, 0];
          publish({ value, error: undefined, connected: isWatched });
          tell();
        }
        break;
      } catch (error) {
        if (signal.aborted) break;
        hasValue = false;
        publish({ error: error as Error, connected: false });
        goesOn = !isFinal(error) && (await pauseAfter(++failures, ownerOf(), signal));
      }
    }
    end.abort(DONE);
    publish({ connected: false });
  }, lastHeard);
}

function isFinal(error: unknown): boolean {
  return isFlotillaError(error) && (refusesClient(error) || FINAL_CODES.includes(error.code));
}

/** Resolves to whether the store should follow again. */
async function pauseAfter(failures: number, owner: StoreOwner | undefined, signal: AbortSignal): Promise<boolean> {
  if (owner === undefined) return false;
  const end = linkedAbort(signal, owner.closing());
  await pause(owner.runtime, backoffMs(owner.runtime, BACKOFF, failures), end.signal);
  const hasPassed = !end.signal.aborted;
  end.abort(DONE);
  return hasPassed;
}
