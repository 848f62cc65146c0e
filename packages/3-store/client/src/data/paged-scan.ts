import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import {
  behind,
  type KeyRange,
  type KeyValue,
  type Listing,
  pairOrder,
  rangeOperation,
} from '@flotilla/protocol/internal';
import { invalidAnswer } from '../client-errors.js';
import type { Coordination } from '../coordination.js';
import type { Destination } from './destination.js';
import { type GroupsPage, readGroups, type Revisions } from './group-reads.js';
import { HistoryHold } from './history-hold.js';
import { KeyValuePair } from './key-value-pair.js';
import type { ScanOptions } from './requests.js';
import { spreadOf } from './spread.js';

const BUFFERED_PAIRS_DEFAULT = 4_096;

/** One page of some groups' share of a scan. */
interface Page extends GroupsPage {
  readonly readAt: number;
  taken: number;
}

/**
 * One call of `scan`. It merges the pages of all servers by key, and reads each group at one revision for as long as
 * the group keeps that. Afterwards, a scan that must show one moment fails, and any other continues behind its last
 * key.
 */
export class PagedScan {
  readonly #parts: Coordination;
  readonly #options: ScanOptions;
  readonly #listing: Listing | undefined;
  readonly #pairsPerGroup: number;
  /** The groups that no longer have their revision. Undefined for a scan that must show one moment. */
  readonly #compacted: Set<number> | undefined;
  readonly #clusterId: string | undefined;

  constructor(parts: Coordination, whole: KeyRange, options: ScanOptions, listing?: Listing) {
    const { keyspace = 0, bufferedPairsMax = BUFFERED_PAIRS_DEFAULT } = options;
    this.#listing = listing;
    this.#parts = parts;
    this.#options = options;
    this.#pairsPerGroup = bufferedPairsMax / spreadOf(parts.view, keyspace, whole).destinations.length;
    this.#compacted = options.atomic === true || options.cursor !== undefined ? undefined : new Set();
    this.#clusterId = parts.view.clusterId;
  }

  /** The first pages of a range in these groups. */
  read(range: KeyRange, destinations: readonly Destination[], revisions: Revisions): Promise<GroupsPage[]> {
    const options = this.#options;
    const {
      keyspace = 0,
      consistency = 'linearizable',
      sortOrder = 'none',
      keysOnly = false,
      withTtl = false,
    } = options;
    const listing = this.#listing;
    // It compares with revisions that are gone.
    if (listing?.of === 'moved') for (const { group } of destinations) this.#compacted?.add(group);
    return readGroups(this.#parts, destinations, {
      name: 'scan',
      consistency,
      options,
      revisions,
      compacted: this.#compacted,
      clusterId: this.#clusterId,
      commandFor: (groups) => {
        const limit = Math.max(1, Math.floor(groups * this.#pairsPerGroup));
        return {
          keyspace,
          operation: rangeOperation(range, {
            sortOrder,
            keysOnly,
            withTtl,
            limit,
            count: 'returned',
            ...(listing && { listing }),
          }),
        };
      },
    });
  }

  /** @param range What the first pages were read for */
  async *pairs(range: KeyRange, firstPages: readonly GroupsPage[]): AsyncGenerator<KeyValuePair, void, undefined> {
    const { runtime, long } = this.#parts;
    const { sortOrder = 'none', signal } = this.#options;
    const pages = new Set(firstPages.map((page) => this.#toTake(page)));
    const order = pairOrder('key', sortOrder);
    const isLong = firstPages.some(({ page }) => page.more);
    const hold = new HistoryHold(runtime, (renewal) => this.#renew(range, pages, renewal), [long.closing, signal]);
    try {
      for (let last: KeyValue | undefined; ;) {
        if (isLong) hold.keep(this.#compacted === undefined);
        let best: { readonly page: Page; readonly head: KeyValue } | undefined;
        let spent: Page | undefined;
        for (const page of pages) {
          const head = page.page.kvs[page.taken];
          if (head === undefined && page.page.more) spent = page;
          else if (head === undefined) pages.delete(page);
          else if (best === undefined || order(head, best.head) < 0) best = { page, head };
        }
        if (spent !== undefined && last !== undefined) {
          await this.#readOn(pages, spent, behind(range, last.key, sortOrder === 'descend'));
          continue;
        }
        if (best === undefined) return;
        best.page.taken++;
        // The next page begins behind this key, and the caller may overwrite the pair.
        const endsPage = best.page.taken === best.page.page.kvs.length;
        last = endsPage ? { ...best.head, key: new Uint8Array(best.head.key) } : best.head;
        yield this.#pairOf(best.head, best.page);
      }
    } finally {
      hold.release();
    }
  }

  #toTake(read: GroupsPage): Page {
    if (read.page.more && read.page.kvs.length === 0)
      throw invalidAnswer(`node ${read.node}`, new Error('an empty page that has more'), 'definite');
    return { ...read, readAt: this.#parts.runtime.now(), taken: 0 };
  }

  /** The time to live goes on while a pair waits in its page. Otherwise a slow copy would prolong it. */
  #pairOf(kv: KeyValue, { readAt }: Page): KeyValuePair {
    if (kv.ttlMs === undefined || kv.ttlMs === 0) return new KeyValuePair(kv);
    const waitedMs = Math.floor(this.#parts.runtime.now() - readAt);
    return new KeyValuePair({ ...kv, ttlMs: Math.max(1, kv.ttlMs - waitedMs) });
  }

  /** Replaces a page by the next ones. Strays are read again together, or each would go on in tiny pages of its own. */
  async #readOn(pages: Set<Page>, spent: Page, rest: KeyRange): Promise<void> {
    const replaced = spent.isStray === true ? [...pages].filter(({ isStray }) => isStray === true) : [spent];
    try {
      for (const page of await this.read(rest, ...positionsOf(replaced))) pages.add(this.#toTake(page));
    } catch (error) {
      const isLost = isFlotillaError(error, 'Compacted') && this.#parts.view.clusterId === this.#clusterId;
      throw isLost ? momentLost(error) : error;
    }
    for (const page of replaced) pages.delete(page);
  }

  /**
   * Reads one key from each leader, which then keeps its revisions. If that fails, the next page shows whether it
   * mattered.
   */
  #renew(range: KeyRange, pages: ReadonlySet<Page>, signal: AbortSignal): Promise<unknown> {
    // The range of a listing of instances is not one of stored keys.
    const operation = rangeOperation(this.#listing?.within ?? range, { limit: 1, keysOnly: true, count: 'returned' });
    const commandFor = () => ({ keyspace: this.#options.keyspace ?? 0, operation });
    const query = { name: 'scan', consistency: 'linearizable', options: { signal }, commandFor } as const;
    const renewals = [...pages]
      .filter(({ page }) => page.more)
      .map((page) => {
        const [destinations, revisions] = positionsOf([page]);
        const held = destinations.filter(({ group }) => this.#compacted?.has(group) !== true);
        return readGroups(this.#parts, held, { ...query, revisions });
      });
    return Promise.allSettled(renewals);
  }
}

/** Where pages continue. The same node is asked first: it has the revision, while others may be behind. */
function positionsOf(pages: readonly Page[]): [Destination[], Revisions] {
  const groups = pages.flatMap(({ groups: read, node }) => read.map((each) => ({ ...each, near: node })));
  return [
    groups.map(({ to, near }) => ({ ...to, near })),
    new Map(groups.map(({ group, revision }) => [group, revision])),
  ];
}

function momentLost(cause: FlotillaError<'Compacted'>): FlotillaError<'Compacted'> {
  return new FlotillaError('Compacted', {
    message:
      'the read is incomplete, because the cluster no longer has the moment that it shows: the writes since then did not ' +
      'fit into the quota, the read paused for too long, or compact was called. Repeat it with fewer writes or a ' +
      'larger quota. A scan or export without atomic and cursor always finishes',
    details: cause.details,
    cause,
  });
}
