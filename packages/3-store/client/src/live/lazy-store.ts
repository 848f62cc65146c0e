import { awaitsToken, badArgument, check, FUNCTION, isFlotillaError } from '@flotilla/errors/internal';
import { basicRuntime } from '@flotilla/runtime/system';
import { type Backoff, backoffMs } from '../connection/backoff.js';
import { pause } from '../request/long-calls.js';
import { isPassing } from '../request/retry-rules.js';
import type { LiveStore } from './live-api.js';
import { sharedStore } from './shared-store.js';

/** The pauses between calls of `open`. An attempt to connect takes up to `connectTimeoutMs` itself. */
const BACKOFF: Backoff = { firstMs: 1_000, maxMs: 5_000 };

/**
 * A store for a client that does not exist yet. Its first subscriber calls `open`, so a server that renders connects to
 * nothing. If `open` rejects, the snapshot has its error. Unless the failure is permanent, it is called again.
 * The store does not close the client, so `open` should share one.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function lazyStore<T>(open: () => LiveStore<T> | PromiseLike<LiveStore<T>>): LiveStore<T> {
  check('open', open, FUNCTION);
  let opened: LiveStore<T> | undefined;
  const lastHeard = (): number | undefined => opened?.getSnapshot().heardAtMs;
  return sharedStore<T>(async (publish, signal) => {
    for (let failures = 1; !signal.aborted; failures++) {
      try {
        const store = await open();
        if (typeof store?.snapshots !== 'function') throw badArgument('open', 'return what follow returns', store);
        if (signal.aborted) return;
        opened = store;
        // The value of an earlier run stays until there is a new one.
        for await (const { value, error, connected } of store.snapshots({ signal }))
          publish({ error, connected, ...((value !== undefined || connected) && { value }) });
        return;
      } catch (error) {
        publish({ error: error as Error });
        if (!mayOpenLater(error)) return;
      }
      await pause(basicRuntime, backoffMs(basicRuntime, BACKOFF, failures), signal);
    }
  }, lastHeard);
}

/** `open` is the program's code. It may fetch an address or a token, and that may work the next time. */
function mayOpenLater(error: unknown): boolean {
  if (!isFlotillaError(error) || isPassing(error)) return true;
  return awaitsToken(error) || (isFlotillaError(error, 'InvalidConfig') && error.details.key === 'token');
}
