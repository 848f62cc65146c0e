import { utf8Encode } from '@flotilla/bytes';
import { isFlotillaError } from '@flotilla/errors';
import type { KeyRange } from '@flotilla/protocol';
import { cursorScope, encodeCursor, prefixRange } from '@flotilla/protocol/internal';
import { onAbort } from '@flotilla/runtime';
import { microtask } from '@flotilla/runtime/internal';
import { callAborted, clientClosed } from '../client-errors.js';
import { backoffMs, WATCH_BACKOFF } from '../connection/backoff.js';
import type { FollowOptions } from '../live/live-api.js';
import { DONE, linkedAbort, pause } from '../request/long-calls.js';
import { exceedsWatches, isPassing, limitWaitMs } from '../request/retry-rules.js';
import type { WatchBatch, WatchOptions } from '../watch/watch-api.js';
import { FollowedDetails, type FollowingParts } from './followed-details.js';
import { IndexSearch, positionOfEntry, type SearchOrder } from './index-search.js';
import { type ListingOrder, type ListingParts, pageLimitOf, scanOf } from './instance-pages.js';
import type { Found } from './key-source.js';
import type { Page } from './listing-api.js';
import { encodeListingCursor } from './listing-cursor.js';
import { type EntryChange, PageWindow } from './page-window.js';

const OPERATION = 'following the search';
/** The least time between two reads of a page. It also rests as long as the last read took (ms). */
const PAUSE_MS = 10;
/** The entries behind the page that are read with it. The page need not be read again when one of them goes. */
const READ_AHEAD = 4;
/** With more changes during a read, the page is read again without a look at them. */
const CHANGES_KEPT = 1_000;

type Parts = ListingParts & FollowingParts;
export type FollowedOrder = ListingOrder & Omit<SearchOrder, 'options'>;

/** Yields a page of a search, and again whenever it differs. It waits through outages and builds. */
export async function* followSearch(
  connected: Parts,
  order: FollowedOrder,
  { signal: given, onConnection }: FollowOptions,
): AsyncGenerator<Page<unknown>, void, undefined> {
  const { runtime, closing } = connected.parts;
  if (closing().aborted) throw clientClosed(OPERATION, 'definite');
  const end = linkedAbort(given, closing());
  let wasConnected = false;
  const report = (isConnected: boolean): void => {
    if (isConnected !== wasConnected && onConnection !== undefined) microtask(() => onConnection(isConnected));
    wasConnected = isConnected;
  };
  let last: Page<unknown> | undefined;
  try {
    for (let failures = 0; !end.signal.aborted;) {
      const round = linkedAbort(end.signal);
      try {
        for await (const page of new SearchRound(connected, order, round.signal, report).pages()) {
          failures = 0;
          if (last === undefined || !isSamePage(last, page)) yield { ...(last = page), items: [...page.items] };
        }
      } catch (error) {
        if (end.signal.aborted) break;
        if (!isFlotillaError(error) || !(isPassing(error) || error.code === 'Compacted')) throw error;
        if (last === undefined && exceedsWatches(error)) throw error;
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

/** Follows a page for as long as one place of its index stays complete. */
class SearchRound {
  readonly #connected: Parts;
  readonly #order: FollowedOrder;
  readonly #signal: AbortSignal;
  readonly #report: (isConnected: boolean) => void;
  readonly #search: IndexSearch;
  #woken = Promise.withResolvers<void>();
  /** Undefined while the page is being read. */
  #window: PageWindow | undefined;
  #duringRead: EntryChange[] = [];
  #mustRead = false;
  #end: { readonly error?: unknown } | undefined;

  constructor(connected: Parts, order: FollowedOrder, signal: AbortSignal, report: (isConnected: boolean) => void) {
    this.#connected = connected;
    this.#order = order;
    this.#signal = signal;
    this.#report = report;
    // A stale read might miss the change that it is made for.
    this.#search = new IndexSearch(connected, {
      ...order,
      options: { ...order.options, consistency: 'linearizable', signal },
    });
    onAbort(signal, () => this.#finish({}));
  }

  async *pages(): AsyncGenerator<Page<unknown>, void, undefined> {
    const { runtime } = this.#connected.parts;
    let { found, cursor } = await this.#read();
    const { signature } = this.#search.place;
    this.#watchPlace();
    const details = this.#details();
    for (let restMs = PAUSE_MS; this.#end === undefined;) {
      this.#woken = Promise.withResolvers();
      if (this.#mustRead) {
        await pause(runtime, restMs, this.#signal);
        const begun = runtime.now();
        ({ found, cursor } = await this.#read());
        restMs = Math.max(PAUSE_MS, runtime.now() - begun);
        if (this.#search.place.signature !== signature) return;
      }
      details?.keep(found);
      const items = details === undefined ? found.map(({ key }) => key) : details.itemsOf(found);
      if (items !== undefined) yield { items, cursor };
      if (!this.#mustRead) await this.#woken.promise;
    }
    if ('error' in this.#end) throw this.#end.error;
    this.#report(false);
  }

  async #read(): Promise<{ readonly found: Found[]; readonly cursor: string | undefined }> {
    const [order, search] = [this.#order, this.#search];
    const limit = pageLimitOf(order);
    [this.#window, this.#duringRead, this.#mustRead] = [undefined, [], false];
    // A live page shows the present, whenever its cursor was made.
    const start = order.cursor && { ...order.cursor, moment: undefined };
    const found = [];
    for await (const each of search.found({ ...scanOf(order, limit + READ_AHEAD), cursor: start })) {
      if (each.position !== undefined && found.push(each) === limit + READ_AHEAD) break;
    }
    const behind = found.splice(limit).map(({ position }) => position as Uint8Array);
    const last = found.at(-1)?.position;
    this.#window = new PageWindow(order.sortOrder, start?.position, last, behind);
    this.#take(this.#duringRead);
    const cursor =
      last && behind.length > 0 ? encodeListingCursor(search.cursorAfter(last), order.sortOrder) : undefined;
    return { found, cursor };
  }

  #watchPlace(): void {
    const { within, place, index } = this.#search;
    void this.#watch(within, { onConnection: this.#report }, ({ events }) =>
      this.#take(events.map(({ type, kv }) => ({ position: positionOfEntry(kv.key), isPut: type === 'put' }))),
    );
    void this.#watch(prefixRange(utf8Encode(index.marksOf(place))), { filters: ['put'] }, () => this.#finish({}));
    // A member may find that its code needs an edition of its own, while the one that it has shared stays complete.
    const { sideMarks } = index;
    if (sideMarks !== undefined)
      void this.#watch(prefixRange(utf8Encode(sideMarks)), { filters: ['delete'] }, () => this.#readAgain());
  }

  async #watch({ key, end = key }: KeyRange, options: WatchOptions, take: (batch: WatchBatch) => void): Promise<void> {
    const positions = this.#search.place.revisions;
    const cursor = encodeCursor({ scope: cursorScope(0, key, end), positions, after: undefined });
    try {
      const watch = this.#connected.parts.client.watch({ key, end }, { ...options, cursor, signal: this.#signal });
      for await (const batch of watch) take(batch);
      this.#finish({});
    } catch (error) {
      this.#finish({ error });
    }
  }

  #take(changes: readonly EntryChange[]): void {
    if (this.#window === undefined && this.#duringRead.length + changes.length <= CHANGES_KEPT)
      this.#duringRead.push(...changes);
    else if (this.#window?.isAlteredBy(changes) !== false) this.#readAgain();
  }

  #details(): FollowedDetails | undefined {
    const { details } = this.#order;
    const { place, within } = this.#search;
    return (
      details &&
      new FollowedDetails(this.#connected, details, place.hasListings ? within : undefined, {
        signal: this.#signal,
        changed: () => this.#woken.resolve(),
        lost: () => this.#readAgain(),
        failed: (error) => this.#finish({ error }),
      })
    );
  }

  #readAgain(): void {
    this.#mustRead = true;
    this.#woken.resolve();
  }

  #finish(end: { readonly error?: unknown }): void {
    this.#end ??= end;
    this.#woken.resolve();
  }
}

function isSamePage(one: Page<unknown>, other: Page<unknown>): boolean {
  const hasSameItems =
    one.items.length === other.items.length && one.items.every((item, at) => item === other.items[at]);
  // The rest of a cursor is the moment of its read.
  return hasSameItems && one.cursor?.split('.', 1)[0] === other.cursor?.split('.', 1)[0];
}
