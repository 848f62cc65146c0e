import { isOpenEnd, type KeyRange, keyspacePrefix, toOneByteString } from '@flotilla/protocol/internal';
import { type RowOrder, SortedRows } from './sorted-rows.js';
import type { VersionTable } from './version-table.js';
import { NO_ROW, type Version } from './version.js';

/** A key and its newest version. */
export interface KeyEntry {
  readonly key: string;
  readonly newest: Version;
}

export type KeyWalk = IterableIterator<readonly [string, KeyEntry]>;

/** `live` skips the keys whose newest version is a delete. */
export type WhichKeys = 'all' | 'live';

/** Memory that a key takes in an index, in bytes, when its leaves are two thirds full. */
export const KEY_BYTES = 12;

/** Memory that a key takes while this is its only version, in bytes; 0 for a delete. */
export function liveBytesOf(version: Version | undefined): number {
  return version === undefined || version.deleted ? 0 : KEY_BYTES + version.bytes;
}

/**
 * The newest version of every key, by composite key.
 *
 * Deleted keys stay until compaction, in a separate set. A queue leaves many of them behind, and they must not slow
 * down reads of the current revision.
 */
export class KeyIndex {
  readonly #table: VersionTable;
  readonly #live: SortedRows;
  readonly #deleted: SortedRows;
  #liveBytes = 0;

  constructor(table: VersionTable) {
    const order: RowOrder = {
      keyOf: (row) => table.at(row).key,
      compare: (row, key) => table.compareKey(row, key),
      fourBytes: (row, start) => table.fourKeyBytes(row, start),
    };
    this.#table = table;
    this.#live = new SortedRows(order);
    this.#deleted = new SortedRows(order);
  }

  /** Keys held, deleted ones that compaction has not dropped yet included. */
  get size(): number {
    return this.#live.size + this.#deleted.size;
  }

  get liveKeys(): number {
    return this.#live.size;
  }

  /** Memory of the index outside the heap, in bytes. */
  get bytes(): number {
    return this.#live.bytes + this.#deleted.bytes;
  }

  get heapBytes(): number {
    return this.#live.heapBytes + this.#deleted.heapBytes;
  }

  /** The sum of `liveBytesOf` over the newest versions. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  get(key: string): Version | undefined {
    const live = this.#live.get(key);
    const row = live === NO_ROW ? this.#deleted.get(key) : live;
    return row === NO_ROW ? undefined : this.#table.at(row);
  }

  hasLiveKeyWithin(low: string, high: string): boolean {
    const row = this.#live.firstFrom(low);
    return row !== NO_ROW && this.#table.compareKey(row, high) < 0;
  }

  liveKeysWithin(low: string, high: string): number {
    return this.#live.countWithin(low, high);
  }

  /** The newest version of a key has changed. Undefined: the key has none. */
  replace(key: string, before: Version | undefined, after: Version | undefined): void {
    this.#liveBytes += liveBytesOf(after) - liveBytesOf(before);
    if (before !== undefined && before.deleted !== after?.deleted) this.#setOf(before).delete(key);
    if (after !== undefined) this.#setOf(after).set(key, after.row);
  }

  /** Adds a copy of a live version to an index without deleted keys. Undefined if its key is not above all others. */
  appendCopy(version: Version): Version | undefined {
    const { last } = this.#live;
    if (this.#deleted.size > 0 || (last !== NO_ROW && !this.#table.isKeyBelow(last, version))) return undefined;
    const copy = this.#table.copy(version);
    this.#live.append(copy.row);
    this.#liveBytes += liveBytesOf(copy);
    return copy;
  }

  #setOf(newest: Version): SortedRows {
    return newest.deleted ? this.#deleted : this.#live;
  }

  /** The newest versions of the keys from `low` on, ascending. The walk is valid until the index changes. */
  newestFrom(low: string, keys: WhichKeys = 'all'): Generator<Version, void, undefined> {
    return this.#merged(this.#live.ascending(low), keys === 'live' ? undefined : this.#deleted.ascending(low), -1);
  }

  /** Like `newestFrom`, with each key as a string. */
  ascending(low: string, keys: WhichKeys = 'all'): KeyWalk {
    return withKeys(this.newestFrom(low, keys));
  }

  /** Like `ascending`, for the keys below `high`, descending. */
  descending(high: string, keys: WhichKeys = 'all'): KeyWalk {
    const deleted = keys === 'live' ? undefined : this.#deleted.descending(high);
    return withKeys(this.#merged(this.#live.descending(high), deleted, 1));
  }

  /** Merges two walks without common keys. @param order - The sign of comparing a key with its successor */
  *#merged(
    live: Iterable<number>,
    deleted: Iterator<number, void> | undefined,
    order: number,
  ): Generator<Version, void, undefined> {
    const table = this.#table;
    const nextDeleted = (): Version | undefined => {
      const next = deleted?.next();
      return next === undefined || next.done === true ? undefined : table.at(next.value);
    };
    let other = nextDeleted();
    for (const row of live) {
      for (; other !== undefined && table.compareKey(row, other.key) * order < 0; other = nextDeleted()) yield other;
      yield table.at(row);
    }
    for (; other !== undefined; other = nextDeleted()) yield other;
  }
}

function* withKeys(versions: Iterable<Version>): KeyWalk {
  for (const newest of versions) yield [newest.key, { key: newest.key, newest }];
}

/** The composite keys in [low, high). */
export interface CompositeRange {
  readonly low: string;
  readonly high: string;
  /** The range is the key `low` alone. */
  readonly single: boolean;
}

/** A user's range in a keyspace as composite keys. */
export function compositeRange(keyspace: number, range: KeyRange): CompositeRange {
  const prefix = keyspacePrefix(keyspace);
  const low = prefix + toOneByteString(range.key);
  if (range.end === undefined) return { low, high: `${low}\0`, single: true };
  const high = isOpenEnd(range.end) ? keyspacePrefix(keyspace + 1) : prefix + toOneByteString(range.end);
  return { low, high, single: false };
}
