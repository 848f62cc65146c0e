import { compare as compareBytes } from '@flotilla/bytes';
import type { RangeAnswer, RangeOperation, SortTarget } from '@flotilla/protocol';
import { isStoredMachineKey, NO_DEADLINE } from '@flotilla/protocol/internal';
import { isDue, ttlAt } from '../expiry/key-expiry.js';
import { KeyCount } from './key-count.js';
import type { CompositeRange } from './key-index.js';
import { KeysAtRevision } from './keys-at-revision.js';
import type { KvStore } from './kv-store.js';
import { answerBytesOf, keyValueOf, type Version } from './version.js';

/** Sees writes that are not committed, as a transaction's own reads must. */
export const UNCOMMITTED: number = Number.MAX_SAFE_INTEGER;

/** A read that can run in several steps. See `RangeScan`. */
export type Scan = Pick<RangeScan, 'advance' | 'answer' | 'answerBytes' | 'seen'>;

/**
 * One range operation that can run in several steps, so that a long scan does not block the node's groups. The caller
 * keeps the revision pinned between steps.
 */
export class RangeScan {
  readonly #store: KvStore;
  readonly #range: CompositeRange;
  readonly #operation: RangeOperation;
  readonly #revision: number;
  readonly #bytesMax: number;
  readonly #limit: number;
  /** The result is in key order, so pairs beyond the limit only need to be counted. */
  readonly #streaming: boolean;
  readonly #descending: boolean;
  #found: Version[] = [];
  #bytes = 0;
  #count = 0;
  #more = false;
  #done = false;
  /** Where the next step begins: ascending from this key on, descending below it. */
  #position: string;
  #keys: KeysAtRevision | undefined;
  #total: KeyCount | undefined;
  #seen = 0;
  #hiddenUntilMs = 0;
  #hidesMachines = false;

  /**
   * @param revision The revision to read; {@link UNCOMMITTED} inside a transaction.
   * @param bytesMax Bytes of keys and values after which the answer is cut, with `more`.
   */
  constructor(store: KvStore, range: CompositeRange, operation: RangeOperation, revision: number, bytesMax: number) {
    this.#store = store;
    this.#range = range;
    this.#operation = operation;
    this.#revision = revision;
    this.#bytesMax = bytesMax;
    this.#limit = operation.limit === 0 ? Number.MAX_SAFE_INTEGER : operation.limit;
    this.#streaming = operation.sortTarget === 'key';
    this.#descending = this.#streaming && operation.sortOrder === 'descend';
    this.#position = this.#descending ? range.high : range.low;
    if (range.low >= range.high) this.#done = true;
  }

  /** Leaves out the keys that are due at this time. Call it before the first step. */
  hideDueKeys(timeMs: number): void {
    this.#hiddenUntilMs = timeMs;
  }

  /** Leaves out the keys of machines. Call it before the first step. */
  hideMachines(): void {
    this.#hidesMachines = true;
  }

  /**
   * Lets a page end with its last pair, where the store can count the range without a walk. `seen` then differs between
   * replicas, so this is not for commands. Call it last before the first step.
   */
  countWithoutWalk(): void {
    const [store, { count, countOnly }] = [this.#store, this.#operation];
    if (this.#done || this.#range.single || !(countOnly || (count === 'total' && this.#streaming))) return;
    const hidesNoDueKeys =
      this.#hiddenUntilMs === 0 ||
      (store.keysAt(this.#revision) === 'live' && store.expiring.firstDeadline > this.#hiddenUntilMs);
    if (hidesNoDueKeys) this.#total = KeyCount.of(store, this.#range, this.#revision, this.#hidesMachines);
  }

  /** Live keys found so far. Unlike the number of visited keys, this is the same on all replicas. */
  get seen(): number {
    return this.#seen;
  }

  /**
   * Visits up to `keys` more keys, including deleted ones, but stops after `seenMax` live ones. Returns true when done.
   */
  advance(keys: number, seenMax: number = Number.MAX_SAFE_INTEGER): boolean {
    if (this.#done) return true;
    if (this.#total?.advance(keys) === false) return false;
    if (this.#range.single) this.#visitSingle();
    else this.#visitRange(keys, seenMax);
    return this.#done;
  }

  #visitSingle(): void {
    this.#done = true;
    const version =
      this.#revision === UNCOMMITTED
        ? this.#store.latest(this.#range.low)
        : this.#store.at(this.#range.low, this.#revision);
    if (version !== undefined) this.#take(version);
  }

  #visitRange(keys: number, seenMax: number): void {
    const { low, high } = this.#range;
    const descending = this.#descending;
    let left = keys;
    this.#keys ??= new KeysAtRevision(this.#store, this.#range, this.#revision, descending);
    for (const [key, version] of this.#keys.from(this.#position)) {
      if (descending ? key < low : key >= high) {
        this.#done = true;
        return;
      }
      if (left-- <= 0 || this.#seen > seenMax) {
        this.#position = descending ? `${key}\0` : key;
        return;
      }
      if (version !== undefined && this.#take(version)) {
        this.#done = true;
        return;
      }
    }
    this.#done = true;
  }

  /** Counts a live version, and keeps it if it belongs to the answer. Returns true if the scan may stop. */
  #take(version: Version): boolean {
    if (isDue(version, this.#hiddenUntilMs) || (this.#hidesMachines && isStoredMachineKey(version.key))) return false;
    this.#seen++;
    const { countOnly } = this.#operation;
    const isCounting = this.#total === undefined && (countOnly || this.#operation.count === 'total');
    if (isCounting) this.#count++;
    if (countOnly) return !isCounting;
    if (!this.#matchesFilters(version)) return false;
    if (this.#streaming && !this.#admit(version, this.#found.length)) return !isCounting;
    this.#found.push(version);
    return false;
  }

  /** Counts a version into the answer, after `taken` others. Returns false once the answer is full. */
  #admit(version: Version, taken: number): boolean {
    const bytes = answerBytesOf(version, this.#operation.keysOnly);
    this.#more ||= taken >= this.#limit || (taken > 0 && this.#bytes + bytes > this.#bytesMax);
    if (!this.#more) this.#bytes += bytes;
    return !this.#more;
  }

  #matchesFilters(version: Version): boolean {
    const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = this.#operation;
    return (
      (minModRevision === 0 || version.mod >= minModRevision) &&
      (maxModRevision === 0 || version.mod <= maxModRevision) &&
      (minCreateRevision === 0 || version.create >= minCreateRevision) &&
      (maxCreateRevision === 0 || version.create <= maxCreateRevision)
    );
  }

  /** The answer of a scan that is done. @param timeMs - The group's time, if the range asks for times to live */
  answer(timeMs: number = 0): RangeAnswer {
    const { keysOnly, countOnly, count, withTtl = false } = this.#operation;
    if (!this.#streaming) this.#sortAndCut();
    const kvs = this.#found.map((version) => {
      const kv = keyValueOf(version, keysOnly);
      return withTtl && version.deadline !== NO_DEADLINE ? { ...kv, ttlMs: ttlAt(version.deadline, timeMs) } : kv;
    });
    return {
      kind: 'range',
      kvs,
      count: count === 'total' || countOnly ? (this.#total?.keys ?? this.#count) : kvs.length,
      more: this.#more,
    };
  }

  /** Bytes of keys and values in the answer. */
  get answerBytes(): number {
    return this.#bytes;
  }

  #sortAndCut(): void {
    const { sortTarget, sortOrder } = this.#operation;
    const direction = sortOrder === 'descend' ? -1 : 1;
    const compare = COMPARISONS[sortTarget];
    this.#found.sort((a, b) => direction * compare(a, b) || (a.key < b.key ? -1 : 1));
    const cut = this.#found.findIndex((version, at) => !this.#admit(version, at));
    if (cut >= 0) this.#found.length = cut;
  }
}

const COMPARISONS: Readonly<Record<SortTarget, (a: Version, b: Version) => number>> = {
  key: (a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0),
  version: (a, b) => a.version - b.version,
  create: (a, b) => a.create - b.create,
  mod: (a, b) => a.mod - b.mod,
  value: (a, b) => compareBytes(a.value, b.value),
};
