import type { Instances, Page } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import type { AnyMachine } from '@flotilla/machine';
import { delay, type Runtime } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import { ADDED, CUSTOMERS, type State } from './search-deploys.js';
import type { Ranking, SearchModel } from './search-model.js';

export type Orders = Instances<AnyMachine>;

/** What the clients of the last run have seen. */
export interface SearchCounts {
  /** Searches in the index that a deploy has added: those with a result, and those that were told to wait. */
  answered: number;
  refused: number;
  /** The pages that followed searches have yielded. */
  followed: number;
}

/** A search, with one ranking for each code that its index has had. */
interface Drawn {
  readonly name: string;
  readonly options: { readonly from: number; readonly sortOrder: 'ascend' | 'descend'; readonly limit: number };
  readonly rankings: readonly Ranking[];
}

const SHORT_PAGE = 3;
/** A follower of an index that no member has tries again after this time (virtual ms). */
const RETRY_MS = 1_000;

/** The searches of one client. It checks each result against the model. */
export class Searcher {
  readonly #orders: Orders;
  readonly #model: SearchModel;
  readonly #counts: SearchCounts;
  /** By index. */
  readonly #followed = new Map<string, { readonly drawn: Drawn; readonly page: Page<unknown> }>();

  constructor(orders: Orders, model: SearchModel, counts: SearchCounts) {
    this.#orders = orders;
    this.#model = model;
    this.#counts = counts;
  }

  /** Reads one page, several short ones, or a count. Resolves to whether that was answered. */
  async search(index: string, prng: Prng, timeoutMs: number): Promise<boolean> {
    const { name, options, rankings } = draw(index, prng);
    const find = (more: object = {}) => this.#orders.find(index, { ...options, timeoutMs, ...more });
    const [model, begunAt, kind] = [this.#model, this.#model.now(), prng.pick(['page', 'pages', 'count'])];
    try {
      if (kind === 'page') model.check(name, begunAt, (await find().page()).items as string[], rankings);
      else if (kind === 'count') model.checkCount(name, begunAt, await find({ limit: undefined }).count(), rankings);
      else {
        const pages: Page<unknown>[] = [];
        do pages.push(await find({ limit: SHORT_PAGE, cursor: pages.at(-1)?.cursor }).page());
        while (pages.at(-1)?.cursor !== undefined);
        if (!pages.some(({ mayHaveGaps }) => mayHaveGaps))
          model.checkPages(
            name,
            begunAt,
            pages.flatMap(({ items }) => items as string[]),
            rankings,
          );
      }
    } catch (error) {
      if (!isFlotillaError(error) || error.code === 'Internal') throw error;
      if (index === 'added' && error.code === 'NotReady') this.#counts.refused++;
      return false;
    }
    if (index === 'added') this.#counts.answered++;
    return true;
  }

  /** Follows one search until the signal aborts. */
  async follow(index: string, prng: Prng, runtime: Runtime, signal: AbortSignal): Promise<void> {
    const drawn = draw(index, prng);
    while (!signal.aborted) {
      try {
        // A page is read after the one before was yielded.
        let begunAt = this.#model.now();
        for await (const page of this.#orders.find(index, drawn.options).follow({ signal })) {
          this.#model.check(`${drawn.name}, which is followed,`, begunAt, page.items as string[], drawn.rankings);
          begunAt = this.#model.now();
          this.#followed.set(index, { drawn, page });
          this.#counts.followed++;
        }
      } catch (error) {
        if (!isFlotillaError(error) || error.code === 'Internal') throw error;
      }
      // An abort ends the loop.
      await delay(runtime, RETRY_MS, signal).catch(() => undefined);
    }
  }

  async isFollowerCurrent(index: string): Promise<boolean> {
    const followed = this.#followed.get(index);
    // The caller asks again until its deadline.
    const page = await (followed && this.#orders.find(index, followed.drawn.options).page())?.catch(() => undefined);
    return page !== undefined && String(page.items) === String(followed?.page.items);
  }
}

function draw(index: string, prng: Prng): Drawn {
  const [equals, from, sign] = [prng.pick(CUSTOMERS), prng.integer(0, 50), prng.pick([1, -1])];
  const bounds = index === 'added' ? { from } : { equals, from };
  const ofCustomer = ({ customer, cents }: State): number | undefined => (customer === equals ? cents : undefined);
  return {
    name: `a search in ${index} for ${JSON.stringify(bounds)}`,
    options: { ...bounds, sortOrder: sign > 0 ? 'ascend' : 'descend', limit: 1_000 },
    rankings: (index === 'added' ? ADDED : [ofCustomer]).map((valueOf) => (order) => {
      const value = valueOf(order);
      return value !== undefined && value >= from ? sign * value : undefined;
    }),
  };
}
