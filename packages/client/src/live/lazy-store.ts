import { isFlotillaError } from '@flotilla/errors';
import { badArgument, check, FUNCTION } from '@flotilla/errors/internal';
import { onAbort } from '@flotilla/runtime';
import { basicRuntime } from '@flotilla/runtime/system';
import { pause } from '../request/long-calls.js';
import type { LiveStore } from './live-api.js';
import { sharedStore } from './shared-store.js';

/** The wait after a cluster was not reached, in ms. The attempt itself takes `connectTimeoutMs`. */
const RETRY_MS = 1_000;

/**
 * A store for a client that does not exist yet. Its first subscriber calls `open`, so a server that renders connects to
 * nothing. If `open` rejects, the snapshot has its error. After Unreachable, it is called again. The store
 * does not close the client, so `open` should share one.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function lazyStore<T>(open: () => LiveStore<T> | PromiseLike<LiveStore<T>>): LiveStore<T> {
  check('open', open, FUNCTION);
  return sharedStore<T>(async (publish, signal) => {
    while (!signal.aborted) {
      try {
        const store = await open();
        if (typeof store?.subscribe !== 'function') throw badArgument('open', 'return what follow returns', store);
        if (signal.aborted) return;
        // The value of an earlier run stays until there is a new one.
        const unsubscribe = store.subscribe(({ value, ...rest }) =>
          publish(value === undefined && !rest.connected ? rest : { value, ...rest }),
        );
        onAbort(signal, unsubscribe);
        return;
      } catch (error) {
        publish({ error: error as Error });
        if (!isFlotillaError(error, 'Unreachable')) return;
      }
      await pause(basicRuntime, RETRY_MS, signal);
    }
  });
}
