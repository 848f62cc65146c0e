import type { KeyValue, RangeAnswer, RangeOperation } from '@flotilla/protocol';
import { behind, pairOrder, type PairOrder, RANGE_PAGE_BYTES } from '@flotilla/protocol/internal';
import type { Scan } from './range-scan.js';

/** One group of a merged scan, at a revision that is pinned. */
export interface ScanSource {
  scan(operation: RangeOperation, bytesMax: number): Scan;
  /** The group's time, for times to live. */
  readonly timeMs: number;
}

/** The next page of a source. */
interface Demand {
  readonly source: ScanSource;
  /** The last pair of the page before. */
  readonly after: KeyValue | undefined;
  /** The part of the whole page that it may fill. */
  readonly share: number;
}

/** The pairs that a small page may have beyond its share, and the factor of the deviation for a large one. */
const SPARE_PAIRS = 3;
/** A source that had more than its share is asked for this many times as much. */
const GROWTH = 4;
/** What a pair takes in an answer beside its key and value, roughly. */
const PAIR_BYTES = 16;

/**
 * One page of a range over several groups. Each group is first read for a little more than its even share, and again
 * only if the page needs more of it. So the work grows with the page, and not with the page times the groups.
 */
export class MergedScan {
  /** The sources that have keys in the range. */
  readonly found: Set<ScanSource> = new Set();
  readonly #operation: RangeOperation;
  readonly #order: PairOrder;
  readonly #limit: number;
  /** The first pair that did not fit into the page. Nothing behind it may enter, even if it is smaller. */
  #cut: KeyValue | undefined;
  #pairs: KeyValue[] = [];
  /** Of the pairs that were added since the last trim. */
  #bytes = 0;
  #count = 0;
  #visits = 0;

  constructor(operation: RangeOperation) {
    this.#operation = operation;
    this.#order = pairOrder(operation.sortTarget, operation.sortOrder);
    this.#limit = operation.limit || Number.MAX_SAFE_INTEGER;
  }

  /** Yields after about `stepKeys` keys. The first step may visit that many in each of `firstGroups` groups. */
  *steps(sources: readonly ScanSource[], stepKeys: number, firstGroups: number): Generator<void, RangeAnswer> {
    // A page in another order cannot be continued.
    const share = this.#operation.sortTarget === 'key' ? 1 / sources.length : 1;
    let unfinished: Demand[] = [];
    this.#visits = stepKeys * (1 - firstGroups);
    for (let due: Demand[] = sources.map((source) => ({ source, after: undefined, share })); due.length > 0;) {
      for (const demand of due) {
        const after = yield* this.#read(demand, stepKeys);
        if (after !== undefined) unfinished.push({ ...demand, after, share: Math.min(1, GROWTH * demand.share) });
      }
      this.#trim();
      const isNeeded = (demand: Demand): boolean => share < 1 && this.#hasRoomAfter(demand.after as KeyValue);
      due = unfinished.filter(isNeeded);
      unfinished = unfinished.filter((demand) => !isNeeded(demand));
    }
    // What follows the end of an unfinished source is unknown.
    const [end] = unfinished.map(({ after }) => after as KeyValue).sort(this.#order);
    const kvs = end === undefined ? this.#pairs : this.#pairs.filter((kv) => this.#order(kv, end) <= 0);
    const isCounted = this.#operation.count === 'total' || this.#operation.countOnly;
    return {
      kind: 'range',
      kvs,
      count: isCounted ? this.#count : kvs.length,
      more: this.#cut !== undefined || end !== undefined,
    };
  }

  #hasRoomAfter(last: KeyValue): boolean {
    const edge = this.#pairs.length === this.#limit ? this.#pairs.at(-1) : this.#cut;
    return edge === undefined || this.#order(last, edge) < 0;
  }

  /** Reads one page of a source. Returns its last pair if the source has more. */
  *#read({ source, after, share }: Demand, stepKeys: number): Generator<void, KeyValue | undefined> {
    const whole = this.#operation;
    const even = this.#limit * share;
    const limit = Math.min(this.#limit, Math.ceil(even + SPARE_PAIRS * (1 + Math.sqrt(even))));
    const rest = after && { ...behind(whole, after.key, whole.sortOrder === 'descend'), count: 'returned' as const };
    const scan = source.scan({ ...whole, ...rest, limit }, RANGE_PAGE_BYTES * Math.min(1, 2 * share));
    while (!scan.advance(stepKeys)) yield;
    const { kvs, count, more } = scan.answer(source.timeMs);
    if (after === undefined) this.#count += count;
    if (scan.seen > 0) this.found.add(source);
    for (const kv of kvs) this.#pairs.push(kv);
    this.#bytes += scan.answerBytes;
    if (this.#pairs.length > GROWTH * this.#limit + stepKeys || this.#bytes > GROWTH * RANGE_PAGE_BYTES) this.#trim();
    if ((this.#visits += Math.min(scan.seen, stepKeys)) > stepKeys) {
      this.#visits = 0;
      yield;
    }
    return more ? kvs.at(-1) : undefined;
  }

  /** Sorts the pairs, and keeps those that fit into the page. */
  #trim(): void {
    const cut = this.#cut;
    const pairs = this.#pairs.filter((kv) => cut === undefined || this.#order(kv, cut) < 0).sort(this.#order);
    const fitting = Math.min(this.#limit, pairsThatFit(pairs));
    this.#cut = pairs[fitting] ?? cut;
    this.#pairs = pairs.slice(0, fitting);
    this.#bytes = 0;
  }
}

/** How many of the first pairs one answer takes. It takes at least one. */
export function pairsThatFit(pairs: readonly KeyValue[]): number {
  let bytes = 0;
  const first = pairs.findIndex(
    ({ key, value }) => (bytes += key.length + value.length + PAIR_BYTES) > RANGE_PAGE_BYTES,
  );
  return first < 0 ? pairs.length : Math.max(1, first);
}
