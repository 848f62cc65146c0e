import { isFlotillaError } from '@flotilla/errors';
import { callAborted, clientClosed } from '../client-errors.js';
import { backoffMs, WATCH_BACKOFF } from '../connection/backoff.js';
import { connectionReports } from '../live/connection-reports.js';
import type { FollowOptions } from '../live/live-api.js';
import { DONE, linkedAbort, pause } from '../request/long-calls.js';
import { exceedsWatches, isPassing, limitWaitMs } from '../request/retry-rules.js';
import { WatchRefusals } from '../watch/watch-refusals.js';
import type { Page } from './listing-api.js';
import { type FollowedOrder, type RoundParts, SearchRound } from './search-round.js';

const OPERATION = 'following the search';

/** Yields a page of a search, and again whenever it differs. It waits through outages and builds. */
export async function* followSearch(
  connected: RoundParts,
  order: FollowedOrder,
  { signal: given, onConnection }: FollowOptions,
): AsyncGenerator<Page<unknown>, void, undefined> {
  const { runtime, closing } = connected.parts;
  if (closing().aborted) throw clientClosed(OPERATION, 'definite');
  const end = linkedAbort(given, closing());
  const report = connectionReports(onConnection);
  const refusals = new WatchRefusals(runtime);
  const onWatch = (isConnected: boolean): void => {
    if (!isConnected) refusals.noteOutage();
    report(isConnected);
  };
  let last: Page<unknown> | undefined;
  try {
    for (let [failures, wasRefused] = [0, false]; !end.signal.aborted;) {
      const round = linkedAbort(end.signal);
      try {
        for await (const page of new SearchRound(connected, order, round.signal, onWatch).pages()) {
          const isNew = last === undefined || !isSamePage(last, page);
          // The read succeeds even if its watch is then refused, so an unchanged page must not reset the backoff.
          if (isNew || !wasRefused) failures = 0;
          if (!isNew) continue;
          refusals.reset();
          yield { ...(last = page), items: [...page.items] };
        }
      } catch (error) {
        if (end.signal.aborted) break;
        if (!isFlotillaError(error) || !(isPassing(error) || error.code === 'Compacted')) throw error;
        wasRefused = exceedsWatches(error);
        if ((last === undefined && wasRefused) || refusals.isFinal(error)) throw error;
        round.abort(DONE);
        report(false);
        await pause(runtime, limitWaitMs(error) || backoffMs(runtime, WATCH_BACKOFF, ++failures), end.signal);
      } finally {
        round.abort(DONE);
      }
    }
    if (given?.aborted === true) throw callAborted(OPERATION, given.reason, 'definite');
  } finally {
    report(false);
    end.abort(DONE);
  }
}

function isSamePage(one: Page<unknown>, other: Page<unknown>): boolean {
  const hasSameItems =
    one.items.length === other.items.length && one.items.every((item, at) => item === other.items[at]);
  // The rest of a cursor is the moment of its read.
  return hasSameItems && one.cursor?.split('.', 1)[0] === other.cursor?.split('.', 1)[0];
}
