// `list` and `find`: which instances they yield, and where the next page begins.
import { badArgument } from '@flotilla/errors/internal';
import type { Call, Listing as ListedRange } from '@flotilla/protocol/internal';
import type { IndexParts } from './built-index.js';
import {
  type DetailChoice,
  type DetailedItem,
  type DetailParts,
  detailsCall,
  withDetails,
} from './instance-details.js';
import type { InstanceOptions } from './instances-api.js';
import type { Found, KeyScan, KeySource } from './key-source.js';
import type { Listing, Page, PageOptions } from './listing-api.js';
import { decodeListingCursor, encodeListingCursor } from './listing-cursor.js';

const PAGE_LIMIT_DEFAULT = 100;
const PAGE_LIMIT_MAX = 1_000;
/** A page ends early once its details take this much. */
const PAGE_BYTES = 8 * 1_024 * 1_024;
/** The instances whose details are asked for at a time. */
const DETAILS_AT_ONCE = 25;
const BUFFERED_KEYS_MAX = 4_096;

/** The options of `list` or `find`, after a check of their types. */
export interface ListingOptions extends InstanceOptions, PageOptions, DetailChoice {}

/** What a listing needs of a connected caller. */
export type ListingParts = IndexParts & DetailParts;

/** What differs between `list` and `find`. */
export interface ListingKind<Parts> {
  connect(options: InstanceOptions): Promise<Parts>;
  sourceOf(parts: Parts): KeySource;
}

/** The options of a listing, in the form in which it uses them. */
export interface ListingOrder extends Omit<KeyScan, 'bufferedPairsMax'> {
  readonly options: InstanceOptions;
  readonly limit: number | undefined;
  readonly details: Call | undefined;
}

/** @param range The keys in which a cursor must lie. @throws {FlotillaError} InvalidArgument, CursorInvalid */
export function orderOf(given: ListingOptions, range: ListedRange['within']): ListingOrder {
  const { consistency, timeoutMs, signal, cursor, limit, sortOrder = 'ascend' } = given;
  return {
    options: {
      ...(consistency && { consistency }),
      ...(timeoutMs !== undefined && { timeoutMs }),
      ...(signal && { signal }),
    },
    limit,
    sortOrder,
    cursor: cursor === undefined ? undefined : decodeListingCursor(cursor, sortOrder, range),
    details: detailsCall(given),
  };
}

/** @throws {FlotillaError} InvalidArgument */
export function pageLimitOf({ limit = PAGE_LIMIT_DEFAULT }: ListingOrder): number {
  if (limit > PAGE_LIMIT_MAX) throw badArgument('limit', `be at most ${PAGE_LIMIT_MAX} for a page`, limit);
  return limit;
}

/** One of several servers may have the whole page, and the instance after it. */
export function scanOf({ cursor, sortOrder }: ListingOrder, limit: number): KeyScan {
  return { cursor, sortOrder, bufferedPairsMax: Math.min(BUFFERED_KEYS_MAX, 2 * (limit + 1)) };
}

/** The instances of a machine, by their keys or by an index. Each loop and each page reads them anew. */
export class InstancePages<Parts extends ListingParts> implements Listing<unknown> {
  readonly #kind: ListingKind<Parts>;
  readonly #order: ListingOrder;

  constructor(kind: ListingKind<Parts>, order: ListingOrder) {
    this.#kind = kind;
    this.#order = order;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<unknown, void, undefined> {
    const { limit = Infinity } = this.#order;
    const [parts, source] = await this.#open();
    for await (const { items } of this.#chunks(parts, source, source.found(scanOf(this.#order, limit)), limit))
      for (const { item } of items) yield item;
  }

  async page(): Promise<Page<unknown>> {
    const limit = pageLimitOf(this.#order);
    const [parts, source] = await this.#open();
    const gaps: { mayHaveGaps?: true } = {};
    const inOrder = async function* (all: AsyncIterable<Found>): AsyncGenerator<Found> {
      for await (const found of all) {
        if (found.position === undefined) gaps.mayHaveGaps = true;
        else yield found;
      }
    };
    const all = [];
    let last: Uint8Array | undefined;
    let bytes = 0;
    for await (const { items, moreAfter } of this.#chunks(
      parts,
      source,
      inOrder(source.found({ ...scanOf(this.#order, limit), skipsLate: true })),
      limit,
    )) {
      for (const each of items) {
        all.push(each.item);
        bytes += each.bytes;
      }
      last = moreAfter;
      if (bytes >= PAGE_BYTES) break;
    }
    return {
      items: all,
      cursor: last && encodeListingCursor(source.cursorAfter(last), this.#order.sortOrder),
      ...gaps,
    };
  }

  async count(): Promise<number> {
    const { limit = Infinity } = this.#order;
    const [, source] = await this.#open();
    const total = limit === Infinity ? await source.count() : undefined;
    if (total !== undefined) return total;
    let count = 0;
    for await (const _ of source.found({ ...scanOf(this.#order, limit), cursor: undefined }))
      if (++count === limit) break;
    return count;
  }

  async #open(): Promise<readonly [Parts, KeySource]> {
    const parts = await this.#kind.connect(this.#order.options);
    return [parts, this.#kind.sourceOf(parts)];
  }

  /**
   * It reads one instance ahead, to know whether there are more. One that no longer matches leaves its place to the
   * next.
   */
  async *#chunks(
    parts: Parts,
    source: KeySource,
    all: AsyncIterable<Found>,
    limit: number,
  ): AsyncGenerator<{ items: DetailedItem[]; moreAfter: Uint8Array | undefined }, void, undefined> {
    let chunk: Found[] = [];
    let left = limit;
    for await (const found of all) {
      if (chunk.length === Math.min(left, DETAILS_AT_ONCE)) {
        const items = await this.#itemsOf(parts, source, chunk);
        yield { items, moreAfter: chunk.at(-1)?.position };
        left -= items.length;
        if (left === 0) return;
        chunk = [];
      }
      chunk.push(found);
    }
    yield { items: await this.#itemsOf(parts, source, chunk), moreAfter: undefined };
  }

  async #itemsOf(parts: Parts, source: KeySource, chunk: readonly Found[]): Promise<DetailedItem[]> {
    const { details, options } = this.#order;
    if (details === undefined) return chunk.map(({ key }) => ({ item: key, bytes: 0 }));
    const ask = (found: Found): Promise<DetailedItem | undefined> =>
      withDetails(parts, found, source.proofOf(found), details, options);
    let items = await Promise.all(chunk.map(ask));
    // An instance also lacks its entries while its part of the index is being built again.
    if (items.includes(undefined) && (await source.renew()))
      items = await Promise.all(items.map(async (item, at) => item ?? ask(chunk[at] as Found)));
    return items.filter((item) => item !== undefined);
  }
}
