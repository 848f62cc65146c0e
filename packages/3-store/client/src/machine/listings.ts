// Makes what `list` and `find` return.
import { checkOptionNames, checkOptions, FUNCTION, type Rules, SIGNAL } from '@flotilla/errors/internal';
import { entriesRange, type IndexBounds, instancesPrefix } from '@flotilla/protocol/internal';
import { liveOf, type StoreOwner } from '../live/follow-store.js';
import type { FollowOptions, Live } from '../live/live-api.js';
import type { FollowingParts } from './followed-details.js';
import { followSearch } from './followed-search.js';
import type { FollowedOrder } from './search-round.js';
import { IndexSearch } from './index-search.js';
import { InstancePages, type ListingOptions, type ListingParts, orderOf, pageLimitOf } from './instance-pages.js';
import type { InstanceOptions } from './instances-api.js';
import { ListedKeys, listedRange } from './listed-keys.js';
import type { Listing, Page, Search } from './listing-api.js';

export const FOLLOW_RULES: Rules = { signal: SIGNAL, onConnection: FUNCTION };

type Parts = ListingParts & FollowingParts;
type Connect = (options: InstanceOptions) => Promise<Parts>;

/** @throws {FlotillaError} InvalidArgument, CursorInvalid */
export function listOf(
  connect: Connect,
  machine: string,
  given: ListingOptions & { readonly prefix?: string },
): Listing<unknown> {
  const prefix = instancesPrefix(machine, given.prefix);
  const order = orderOf(given, listedRange(prefix));
  return new InstancePages({ connect, sourceOf: ({ parts }) => new ListedKeys(parts, prefix, order.options) }, order);
}

/** @throws {FlotillaError} InvalidArgument, CursorInvalid */
export function searchOf(
  connect: Connect,
  machine: string,
  index: string,
  given: ListingOptions & IndexBounds,
): Search<unknown> {
  const range = entriesRange(machine, index, given);
  return new SearchPages(connect, { ...orderOf(given, range), machine, index, range });
}

class SearchPages extends InstancePages<Parts> implements Search<unknown> {
  readonly #connect: Connect;
  readonly #order: FollowedOrder;

  constructor(connect: Connect, order: FollowedOrder) {
    super({ connect, sourceOf: (parts) => new IndexSearch(parts, order) }, order);
    this.#connect = connect;
    this.#order = order;
  }

  follow(options: FollowOptions = {}): Live<Page<unknown>> {
    checkOptionNames(options, Object.keys(FOLLOW_RULES));
    checkOptions(options, FOLLOW_RULES);
    const [connect, order] = [this.#connect, this.#order];
    pageLimitOf(order);
    const signals = [options.signal, order.options.signal].filter((each) => each !== undefined);
    let owner: StoreOwner | undefined;
    return liveOf(
      async function* (given) {
        const { signal } = given;
        // A member that starts during an outage has no client yet.
        const connected = await connect({ timeoutMs: Infinity, ...(signal && { signal }) });
        owner = connected.parts;
        yield* followSearch(connected, order, given);
      },
      { ...options, ...(signals.length > 0 && { signal: AbortSignal.any(signals) }) },
      () => owner,
    );
  }
}
