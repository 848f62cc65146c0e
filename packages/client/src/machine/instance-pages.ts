// `list` and `find`: which instances they yield, with which details, and where the next page begins.
import { compare, utf8Encode } from '@flotilla/bytes';
import { fromBase64Url, toBase64Url, utf8Decode } from '@flotilla/bytes/internal';
import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { badArgument } from '@flotilla/errors/internal';
import { callOf, settle, sizeOf } from '@flotilla/machine-format/internal';
import type { KeyRange } from '@flotilla/protocol';
import {
  type Call,
  entriesRange,
  headOfEntry,
  type IndexBounds,
  instanceOfHead,
  instancesPrefix,
  prefixRange,
  STATE_CALL,
} from '@flotilla/protocol/internal';
import type { CallerParts } from './caller-parts.js';
import { IndexSearch, type KeyScan } from './index-search.js';
import { fetchPairs, readOptionsOf, type StateReader } from './instance-reader.js';
import type { InstanceOptions } from './instances-api.js';
import type { Listing, PageOptions } from './listing-api.js';
import { askMember } from './send-calls.js';

const PAGE_LIMIT_DEFAULT = 100;
const PAGE_LIMIT_MAX = 1_000;
/** A page ends early once its details take this much. */
const PAGE_BYTES = 8 * 1_024 * 1_024;
/** The instances whose details are asked for at a time. */
const DETAILS_AT_ONCE = 25;
const BUFFERED_KEYS_MAX = 4_096;

/** The options of `list` or `find`, after a check of their types. */
export interface ListingOptions extends InstanceOptions, PageOptions, IndexBounds {
  readonly state?: unknown;
  readonly query?: unknown;
  readonly args?: unknown;
}

/** What a listing needs of a connected caller. */
export interface ListingParts {
  readonly parts: CallerParts;
  readonly caller: { readonly version: number; readerOf(headKey: string): StateReader };
  /** See `IndexSearch`. */
  readonly signatures: Map<string, string>;
}

interface Found {
  /** The key of the entry or of the head, after which the listing goes on. */
  readonly position: Uint8Array;
  readonly headKey: string;
  readonly key: string | undefined;
}

/** The instances of a machine, by their keys or by an index. Each loop and each page reads them anew. */
export class InstancePages implements Listing<unknown> {
  readonly #connect: (options: InstanceOptions) => Promise<ListingParts>;
  readonly #machine: string;
  readonly #index: string | undefined;
  readonly #options: InstanceOptions;
  readonly #limit: number | undefined;
  readonly #scan: Omit<KeyScan, 'bufferedPairsMax'>;
  readonly #details: Call | undefined;

  /** @throws {FlotillaError} InvalidArgument, CursorInvalid */
  constructor(
    connect: (options: InstanceOptions) => Promise<ListingParts>,
    machine: string,
    index: string | undefined,
    given: ListingOptions,
  ) {
    const { consistency, timeoutMs, signal, cursor, sortOrder = 'ascend' } = given;
    const range =
      index === undefined
        ? prefixRange(utf8Encode(instancesPrefix(machine, given.prefix)))
        : entriesRange(machine, index, given);
    this.#connect = connect;
    this.#machine = machine;
    this.#index = index;
    this.#options = {
      ...(consistency && { consistency }),
      ...(timeoutMs !== undefined && { timeoutMs }),
      ...(signal && { signal }),
    };
    this.#limit = given.limit;
    this.#scan = { range, sortOrder, after: cursor === undefined ? undefined : positionOf(cursor, range, sortOrder) };
    this.#details = given.state === true ? stateCall(given) : queryCall(given);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<unknown, void, undefined> {
    for await (const { items } of this.#chunks(this.#limit ?? Infinity)) yield* items;
  }

  async page(): ReturnType<Listing<unknown>['page']> {
    const limit = this.#limit ?? PAGE_LIMIT_DEFAULT;
    if (limit > PAGE_LIMIT_MAX) throw badArgument('limit', `be at most ${PAGE_LIMIT_MAX} for a page`, limit);
    const all = [];
    let last: Uint8Array | undefined;
    let bytes = 0;
    for await (const { items, moreAfter } of this.#chunks(limit)) {
      all.push(...items);
      last = moreAfter;
      bytes += sizeOf(items);
      if (bytes >= PAGE_BYTES) break;
    }
    return { items: all, cursor: last && this.#scan.sortOrder[0] + toBase64Url(last) };
  }

  /**
   * It reads one instance ahead, to know whether there are more. One that no longer matches leaves its place to the
   * next.
   */
  async *#chunks(
    limit: number,
  ): AsyncGenerator<{ items: unknown[]; moreAfter: Uint8Array | undefined }, void, undefined> {
    const connected = await this.#connect(this.#options);
    let chunk: Found[] = [];
    let left = limit;
    // One of several servers may have the whole page.
    for await (const found of this.#found(connected, Math.min(BUFFERED_KEYS_MAX, 2 * (limit + 1)))) {
      if (chunk.length === Math.min(left, DETAILS_AT_ONCE)) {
        const items = await this.#itemsOf(connected, chunk);
        yield { items, moreAfter: chunk.at(-1)?.position };
        left -= items.length;
        if (left === 0) return;
        chunk = [];
      }
      chunk.push(found);
    }
    yield { items: await this.#itemsOf(connected, chunk), moreAfter: undefined };
  }

  async *#found({ parts, signatures }: ListingParts, bufferedPairsMax: number): AsyncGenerator<Found, void, undefined> {
    const [machine, index, scan] = [this.#machine, this.#index, { ...this.#scan, bufferedPairsMax }];
    if (compare(scan.range.key, scan.range.end as Uint8Array) >= 0) return;
    const positions =
      index === undefined
        ? storedKeys(parts, scan, this.#options)
        : new IndexSearch(parts, signatures, machine, index, this.#options).keys(scan);
    for await (const position of positions) {
      const head = index === undefined ? position : utf8Encode(headOfEntry(machine, utf8Decode(position)));
      const instance = instanceOfHead(head);
      if (instance !== undefined) yield { position, headKey: utf8Decode(head), key: instance.key };
    }
  }

  async #itemsOf(connected: ListingParts, chunk: readonly Found[]): Promise<unknown[]> {
    const call = this.#details;
    if (call === undefined) return chunk.map(({ key }) => key);
    return (await Promise.all(chunk.map((found) => this.#withDetails(connected, found, call)))).flat();
  }

  async #withDetails(
    { parts, caller }: ListingParts,
    { position, headKey, key }: Found,
    call: Call,
  ): Promise<object[]> {
    const seen = this.#index === undefined ? undefined : utf8Decode(position);
    const outcome = await askMember(
      parts,
      headKey,
      { version: caller.version, question: 'found', seen, calls: [call] },
      this.#options,
    );
    if (outcome === undefined) return [];
    if (call !== STATE_CALL) return [{ key, result: settle(outcome) }];
    try {
      return [{ key, state: settle(outcome) }];
    } catch (error) {
      if (!isFlotillaError(error, 'LimitExceeded')) throw error;
    }
    // No answer holds this state, so it is read from the store.
    for (const reader = caller.readerOf(headKey); ;) {
      const state = await reader.stateOf(await fetchPairs(parts.client, reader.range, this.#options), this.#options);
      if (state !== undefined) return [{ key, state }];
    }
  }
}

/**
 * The keys of all instances in a range. An instance may have many, so the reader buffers more than a short page needs.
 */
async function* storedKeys(
  { client }: CallerParts,
  { range, after, sortOrder, bufferedPairsMax }: KeyScan,
  options: InstanceOptions,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { key, end = key } = range;
  // No key of another instance begins with that of a head.
  const rest =
    sortOrder === 'ascend' ? { key: after ? Uint8Array.of(...after, 0xff) : key, end } : { key, end: after ?? end };
  const scan = {
    ...readOptionsOf(options),
    sortOrder,
    keysOnly: true,
    bufferedPairsMax: Math.max(512, bufferedPairsMax),
  };
  for await (const pair of client.scan(rest, scan)) yield pair.key;
}

/** A cursor is a letter for the order, and the last key. So it holds through splits, restores and any pause. */
function positionOf(cursor: string, { key, end = key }: KeyRange, sortOrder: string): Uint8Array {
  try {
    const position = fromBase64Url(cursor.slice(1));
    if (cursor[0] === sortOrder[0] && compare(position, key) > 0 && compare(position, end) < 0) return position;
  } catch {
    // It is not base64, and gets the same advice.
  }
  const reason = 'it must be from an earlier page with the same bounds and order';
  throw new FlotillaError('CursorInvalid', { message: `not a cursor of this listing: ${reason}`, details: { reason } });
}

function stateCall({ query }: ListingOptions): Call {
  if (query !== undefined) throw badArgument('query', 'be left out beside state', query);
  return STATE_CALL;
}

/** The query that some options name, if any. @throws {FlotillaError} InvalidArgument */
export function queryCall({ query, args }: Pick<ListingOptions, 'query' | 'args'>): Call | undefined {
  if (query === undefined && args === undefined) return undefined;
  if (typeof query !== 'string' || query === STATE_CALL.name)
    throw badArgument('query', 'be the name of a query', query);
  if (args !== undefined && !Array.isArray(args)) throw badArgument('args', 'be an array', args);
  return callOf(query, args ?? []);
}
