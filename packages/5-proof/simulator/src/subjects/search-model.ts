import { violated } from '../invariants/invariant.js';

/** The state of an order. Undefined: it does not exist. */
export type Order = { customer: string; cents: number } | undefined;

/** Where an order belongs in the result of a search; undefined if it does not belong there. */
export type Ranking = (order: NonNullable<Order>) => number | undefined;

interface Write {
  readonly order: Order;
  /** Infinity while it runs, and if its outcome is unknown: it may then take effect at any time. */
  answeredAt: number;
}

/**
 * Knows which states each order can have had during a search. An order has one writer, which waits for each outcome.
 */
export class SearchModel {
  readonly #writes = new Map<string, Write[]>();
  #clock = 0;

  /** A moment after all earlier ones. */
  now(): number {
    return ++this.#clock;
  }

  /** Returns the function that takes the outcome. */
  beginWrite(key: string, order: Order): (outcome: 'applied' | 'definite' | 'unknown') => void {
    const writes = this.#writes.get(key) ?? [{ order: undefined, answeredAt: 0 }];
    const write = { order, answeredAt: Infinity };
    this.#writes.set(key, writes);
    writes.push(write);
    return (outcome) => {
      if (outcome === 'applied') write.answeredAt = this.now();
      else if (outcome === 'definite') writes.splice(writes.indexOf(write), 1);
    };
  }

  /**
   * Checks the keys that a search has just found. They must fit one of the rankings as a whole.
   *
   * @param rankings One for each code that the index has had
   */
  check(search: string, begunAt: number, found: readonly string[], rankings: readonly Ranking[]): void {
    const faults = rankings.map((ranking) => this.#faultOf(begunAt, found, ranking));
    if (!faults.includes(undefined))
      violated('search', `${search} finds ${found.join(', ')}, but ${faults.join(', or ')}`);
  }

  /** Checks the keys of all pages of a search. Their order is that of an earlier moment. */
  checkPages(search: string, begunAt: number, found: readonly string[], rankings: readonly Ranking[]): void {
    const missing = rankings.map((ranking) => this.#certain(begunAt, ranking).find((key) => !found.includes(key)));
    if (!missing.includes(undefined))
      violated('search', `the pages of ${search} have ${found.join(', ')}, but not ${missing.join(' or ')}`);
  }

  checkCount(search: string, begunAt: number, count: number, rankings: readonly Ranking[]): void {
    const bounds = rankings.map((ranking) => {
      const possible = [...this.#writes.keys()].filter((key) =>
        this.#ranksOf(key, begunAt, ranking).some((rank) => rank !== undefined),
      );
      return [this.#certain(begunAt, ranking).length, possible.length] as const;
    });
    if (!bounds.some(([least, most]) => count >= least && count <= most))
      violated('search', `${search} counts ${count}, and not ${bounds.map((each) => each.join(' to ')).join(' or ')}`);
  }

  /** The orders that have matched all the time. */
  #certain(begunAt: number, ranking: Ranking): string[] {
    return [...this.#writes.keys()].filter((key) => !this.#ranksOf(key, begunAt, ranking).includes(undefined));
  }

  #ranksOf(key: string, begunAt: number, ranking: Ranking): (number | undefined)[] {
    return this.#statesSince(key, begunAt).map((order) => order && ranking(order));
  }

  #faultOf(begunAt: number, found: readonly string[], ranking: Ranking): string | undefined {
    const ranksOf = (key: string): (number | undefined)[] => this.#ranksOf(key, begunAt, ranking);
    const missing = this.#certain(begunAt, ranking).find((key) => !found.includes(key));
    if (missing !== undefined) return `${missing} is missing`;
    let last = -Infinity;
    for (const [at, key] of found.entries()) {
      if (found.indexOf(key) < at) return `${key} comes twice`;
      last = Math.min(...ranksOf(key).filter((rank): rank is number => rank !== undefined && rank >= last));
      if (last === Infinity) return `${key} does not belong there`;
    }
    return undefined;
  }

  #statesSince(key: string, begunAt: number): Order[] {
    const writes = this.#writes.get(key) ?? [];
    const known = writes.findLastIndex(({ answeredAt }) => answeredAt < begunAt);
    return writes.filter(({ answeredAt }, at) => at >= known || answeredAt === Infinity).map(({ order }) => order);
  }
}
