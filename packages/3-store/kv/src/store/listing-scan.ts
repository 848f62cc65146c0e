import type { KeyValue, RangeAnswer, RangeOperation } from '@flotilla/protocol';
import { fromOneByteString, keyspacePrefix, listedFormOf, type Listing } from '@flotilla/protocol/internal';
import { hasEntryWithin, mayHaveEntryWithin, mayHaveMovedWithin, storedHeadOf } from './index-entries.js';
import { InstanceOrder } from './instance-order.js';
import { type CompositeRange, compositeRange } from './key-index.js';
import { KeysAtRevision } from './keys-at-revision.js';
import type { KvStore } from './kv-store.js';
import type { Scan } from './range-scan.js';
import { versionAt } from './version.js';

/** Yields the keys that it has looked at, each with whether the listing has it. See `KeysAtRevision.from`. */
type Walk = (position: string) => Iterable<readonly [key: string, isListed: boolean]>;

const KEYSPACE = /* @__PURE__ */ keyspacePrefix(0);
const NO_VALUE = { value: new Uint8Array(0), createRevision: 0, modRevision: 0, version: 0, lease: 0 };
/** After this many entries that have gone, a walk reads up to that many live ones to see if it may skip the rest. */
const SHORTCUT = { afterGone: 128, liveKeysMax: 4_096 };

/** Serves a range that is a `Listing` of instances. Like `RangeScan`, it can run in several steps. */
export class ListingScan implements Scan {
  seen = 0;
  answerBytes = 0;
  readonly #range: CompositeRange;
  readonly #operation: RangeOperation;
  readonly #bytesMax: number;
  readonly #walk: Walk;
  readonly #found: KeyValue[] = [];
  #position: string;
  #more = false;

  /** @param revision The caller keeps it pinned */
  constructor(store: KvStore, operation: RangeOperation, listing: Listing, revision: number, bytesMax: number) {
    const [asked, within] = [compositeRange(0, operation), compositeRange(0, listing.within)];
    const isDescending = operation.sortOrder === 'descend';
    // The rights of a token were checked for `within` alone.
    const range = (this.#range = listing.of === 'instances' ? asked : overlapOf(asked, within));
    const moment = operation.maxCreateRevision || revision;
    this.#operation = operation;
    this.#bytesMax = bytesMax;
    this.#position = isDescending ? range.high : range.low;
    if (listing.of === 'instances') this.#walk = instances(store, within, moment, isDescending);
    else {
      const keys = new KeysAtRevision(store, range, revision, isDescending);
      this.#walk =
        listing.of === 'entries'
          ? entries(store, keys, within, revision, isDescending)
          : movedEntries(keys, store, moment);
    }
  }

  advance(keys: number): boolean {
    const { low, high } = this.#range;
    const isDescending = this.#operation.sortOrder === 'descend';
    let left = keys;
    for (const [key, isListed] of this.#walk(this.#position)) {
      if (key < low || key >= high) break;
      if (left-- <= 0) {
        this.#position = isDescending ? `${key}\0` : key;
        return false;
      }
      if (isListed && !this.#take(key)) break;
    }
    return true;
  }

  /** Returns false if the answer is full. */
  #take(key: string): boolean {
    const { countOnly, limit } = this.#operation;
    this.seen++;
    if (countOnly) return true;
    const taken = this.#found.length;
    this.#more = taken > 0 && (taken === limit || this.answerBytes + key.length > this.#bytesMax);
    if (this.#more) return false;
    this.answerBytes += key.length;
    this.#found.push({ key: fromOneByteString(key, KEYSPACE.length), ...NO_VALUE });
    return true;
  }

  answer(): RangeAnswer {
    const kvs = this.#found;
    return { kind: 'range', kvs, count: this.#operation.countOnly ? this.seen : kvs.length, more: this.#more };
  }
}

/** Instances that were created after the moment stay out, or a loop that creates some would never end. */
function instances(store: KvStore, within: CompositeRange, moment: number, isDescending: boolean): Walk {
  return function* (position) {
    for (const head of new InstanceOrder(store, position, isDescending).below(within.low)) {
      yield [
        listedFormOf(head),
        head >= within.low && head < within.high && (store.latest(head)?.create ?? Infinity) <= moment,
      ];
    }
  };
}

function entries(
  store: KvStore,
  keys: KeysAtRevision,
  within: CompositeRange,
  revision: number,
  isDescending: boolean,
): Walk {
  const isListed = (key: string, was: boolean, is: boolean): boolean => {
    if (was === is) return is;
    const head = storedHeadOf(key);
    return was ? mayHaveEntryWithin(store, head, within, revision) : !hasEntryWithin(store, head, within, revision);
  };
  const liveFrom: Walk = function* (position) {
    for (const [key, { newest }] of isDescending
      ? store.descending(position, 'live')
      : store.ascending(position, 'live'))
      yield [key, isListed(key, versionAt(newest, revision) !== undefined, !newest.deleted)];
  };
  let mayHaveMoved = false;
  return function* (position) {
    let gone = 0;
    for (const [key, before] of keys.from(position)) {
      const is = store.latest(key) !== undefined;
      // An entry that has gone matters only as the old place of an instance that has moved. Any write may move one, so
      // each step asks anew.
      if (!is && ++gone === SHORTCUT.afterGone) {
        mayHaveMoved ||= mayHaveMovedWithin(store, within, revision, SHORTCUT.liveKeysMax);
        if (!mayHaveMoved) return yield* liveFrom(key);
      }
      yield [key, isListed(key, before !== undefined, is)];
    }
  };
}

function movedEntries(keys: KeysAtRevision, store: KvStore, moment: number): Walk {
  return function* (position) {
    for (const [key, entry] of keys.from(position)) {
      const isNew = entry !== undefined && entry.create > moment;
      yield [key, isNew && (store.latest(storedHeadOf(key))?.create ?? Infinity) <= moment];
    }
  };
}

function overlapOf(one: CompositeRange, other: CompositeRange): CompositeRange {
  const [low, high] = [one.low > other.low ? one.low : other.low, one.high < other.high ? one.high : other.high];
  return { low, high, single: false };
}
