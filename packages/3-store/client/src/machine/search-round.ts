// A page of a busy search is outdated before its states have come. So each page that is read is also shown, and only
// then read again. Its watch covers the page alone and ends at the first change, so the cost of following depends on
// the round trip, and not on the rate of changes.
import { compare, utf8Encode } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import { cursorScope, encodeCursor, type KeyRange, prefixRange } from '@flotilla/protocol/internal';
import { onAbort } from '@flotilla/runtime';
import { DONE, linkedAbort, pause } from '../request/long-calls.js';
import type { WatchBatch, WatchOptions } from '../watch/watch-api.js';
import { FollowedDetails, type FollowingParts } from './followed-details.js';
import { IndexSearch, positionOfEntry, type SearchOrder } from './index-search.js';
import { type ListingOrder, type ListingParts, pageLimitOf, scanOf } from './instance-pages.js';
import type { Found } from './key-source.js';
import type { Page } from './listing-api.js';
import { encodeListingCursor } from './listing-cursor.js';
import { PageWindow } from './page-window.js';

/** The least time between two reads of a page. It also rests as long as the last read took (ms). */
const PAUSE_MS = 10;
/** The entries behind the page that are read and watched with it. While one of them exists, the page has a cursor. */
const READ_AHEAD = 4;
/**
 * If those have more changes in a period, or have all gone, one read in each period looks for the next entry instead.
 */
const BEHIND = { changesMax: 32, periodMs: 10_000 };

export type RoundParts = ListingParts & FollowingParts;
export type FollowedOrder = ListingOrder & Omit<SearchOrder, 'options'>;

interface Read {
  readonly found: readonly Found[];
  readonly cursor: string | undefined;
}

/** Follows a page for as long as one location of its index stays complete. */
export class SearchRound {
  readonly #connected: RoundParts;
  readonly #order: FollowedOrder;
  readonly #signal: AbortSignal;
  readonly #report: (isConnected: boolean) => void;
  readonly #search: IndexSearch;
  #woken = Promise.withResolvers<void>();
  /** Aborts once the last page must be read again. */
  #current = new AbortController();
  #behind = { changes: 0, since: -Infinity };
  #end: { readonly error?: unknown } | undefined;

  constructor(
    connected: RoundParts,
    order: FollowedOrder,
    signal: AbortSignal,
    report: (isConnected: boolean) => void,
  ) {
    this.#connected = connected;
    this.#order = order;
    this.#signal = signal;
    this.#report = report;
    this.#search = this.#newSearch(signal);
    onAbort(signal, () => this.#finish({}));
  }

  async *pages(): AsyncGenerator<Page<unknown>, void, undefined> {
    const { runtime } = this.#connected.parts;
    let read = await this.#read();
    const { signature } = this.#search.location;
    this.#watchMarks();
    const details = this.#details();
    for (let [restMs, wasShown] = [PAUSE_MS, true]; this.#search.location.signature === signature;) {
      wasShown = yield* this.#show(read, details, !wasShown);
      if (this.#end !== undefined) break;
      await pause(runtime, restMs, this.#signal);
      const begun = runtime.now();
      read = await this.#read();
      restMs = Math.max(PAUSE_MS, Math.min(runtime.now() - begun, BEHIND.periodMs));
    }
    if (this.#end !== undefined && 'error' in this.#end) throw this.#end.error;
  }

  /**
   * Yields a page once its details have come, and as they change, until it must be read again. Returns whether it has.
   *
   * @param mayBeShort Whether to show it although an instance has left it meanwhile
   */
  async *#show(
    { found, cursor }: Read,
    details: FollowedDetails | undefined,
    mayBeShort: boolean,
  ): AsyncGenerator<Page<unknown>, boolean, undefined> {
    const outdated = this.#current.signal;
    let isShown = false;
    if (this.#end === undefined) details?.keep(found);
    while (this.#end === undefined && !(isShown && outdated.aborted)) {
      this.#woken = Promise.withResolvers();
      const items = details === undefined ? found.map(({ key }) => key) : details.itemsOf(found);
      if (items !== undefined) {
        if (items.length < found.length && !mayBeShort) break;
        isShown = true;
        yield { items, cursor };
      }
      if (!(isShown && outdated.aborted)) await this.#woken.promise;
    }
    return isShown;
  }

  async #read(): Promise<Read> {
    const [order, search] = [this.#order, this.#search];
    const limit = pageLimitOf(order);
    this.#current.abort(DONE);
    const { signal } = (this.#current = linkedAbort(this.#signal));
    // A live page shows the present, whenever its cursor was made.
    const start = order.cursor && { ...order.cursor, moment: undefined };
    const found = [];
    for await (const each of search.found({ ...scanOf(order, limit + READ_AHEAD), cursor: start })) {
      if (each.position !== undefined && found.push(each) === limit + READ_AHEAD) break;
    }
    const behind = found.splice(limit).map(({ position }) => position as Uint8Array);
    const last = behind.length > 0 ? found.at(-1)?.position : undefined;
    if (!signal.aborted) this.#watchPage(start?.position, last, behind, signal);
    return { found, cursor: last && encodeListingCursor(search.cursorAfter(last), order.sortOrder) };
  }

  /** @param last The page's last entry, if there are more */
  #watchPage(
    start: Uint8Array | undefined,
    last: Uint8Array | undefined,
    behind: readonly Uint8Array[],
    signal: AbortSignal,
  ): void {
    const [{ runtime }, { sortOrder }] = [this.#connected.parts, this.#order];
    const isPastPeriod = (): boolean => runtime.now() >= this.#behind.since + BEHIND.periodMs;
    const isBusy = (): boolean => this.#behind.changes > BEHIND.changesMax && !isPastPeriod();
    const isNarrow = last !== undefined && isBusy();
    const range = this.#search.between(start, isNarrow ? last : behind.at(READ_AHEAD - 1), sortOrder);
    const window = new PageWindow(sortOrder, last, behind);
    let isLooking = isNarrow;
    if (isNarrow) void this.#lookBehind(last, signal);
    if (compare(range.key, range.end) >= 0) return;
    void this.#watch(range, { signal }, ({ events }) => {
      const change = window.take(
        events.map(({ type, kv }) => ({ position: positionOfEntry(kv.key), isPut: type === 'put' })),
      );
      if (change === 'page') return this.#readAgain();
      if (isPastPeriod()) this.#behind = { changes: 0, since: runtime.now() };
      this.#behind.changes += events.length;
      if (isBusy()) return this.#readAgain();
      if (change === 'cursor' && !isLooking) void this.#lookBehind(last as Uint8Array, signal);
      isLooking ||= change === 'cursor';
    });
  }

  /** No watched entry proves that the page has a cursor. So it reads the next one, now and then. Never rejects. */
  async #lookBehind(position: Uint8Array, signal: AbortSignal): Promise<void> {
    const search = this.#newSearch(signal);
    const scan = { ...scanOf(this.#order, 0), cursor: { ...this.#search.cursorAfter(position), moment: undefined } };
    const hasNext = async (): Promise<boolean> => {
      for await (const _ of search.found(scan)) return true;
      return false;
    };
    // The read of the page reports a failure that lasts.
    while (await hasNext().catch(() => false)) await pause(this.#connected.parts.runtime, BEHIND.periodMs, signal);
    if (!signal.aborted) this.#readAgain();
  }

  #newSearch(signal: AbortSignal): IndexSearch {
    // A stale read might miss the change that it is made for.
    const options = { ...this.#order.options, consistency: 'linearizable', signal } as const;
    return new IndexSearch(this.#connected, { ...this.#order, options, awaitsBuild: true });
  }

  #watchMarks(): void {
    const { location, index } = this.#search;
    const signal = this.#signal;
    const onConnection = (isConnected: boolean): void => {
      if (this.#end === undefined) this.#report(isConnected);
    };
    void this.#watch(
      prefixRange(utf8Encode(index.marksOf(location))),
      { filters: ['put'], onConnection, signal },
      () => {
        this.#report(false);
        this.#finish({});
      },
    );
    // A member may find that its code needs a version of its own, while the one that it has shared stays complete.
    const { sideMarks } = index;
    if (sideMarks !== undefined)
      void this.#watch(prefixRange(utf8Encode(sideMarks)), { filters: ['delete'], signal }, () => this.#readAgain());
  }

  /** Watches from the revisions of the last read. */
  async #watch({ key, end = key }: KeyRange, options: WatchOptions, take: (batch: WatchBatch) => void): Promise<void> {
    const positions = this.#search.location.revisions;
    const cursor = encodeCursor({ scope: cursorScope(0, key, end), positions, after: undefined });
    try {
      for await (const batch of this.#connected.parts.client.watch({ key, end }, { ...options, cursor }))
        if (options.signal?.aborted !== true) take(batch);
      this.#finish({});
    } catch (error) {
      if (options.signal?.aborted === true) return;
      // The page may not have been shown yet.
      if (options.signal !== this.#signal && isFlotillaError(error, 'Compacted')) this.#readAgain();
      else this.#finish({ error });
    }
  }

  #details(): FollowedDetails | undefined {
    const { details } = this.#order;
    const { within } = this.#search;
    return (
      details &&
      new FollowedDetails(this.#connected, details, within, {
        signal: this.#signal,
        changed: () => this.#woken.resolve(),
        lost: () => this.#readAgain(),
        failed: (error) => this.#finish({ error }),
      })
    );
  }

  #readAgain(): void {
    this.#current.abort(DONE);
    this.#woken.resolve();
  }

  #finish(end: { readonly error?: unknown }): void {
    this.#end ??= end;
    this.#woken.resolve();
  }
}
