import type BTreeLibrary from 'sorted-btree';
import * as sortedBTree from 'sorted-btree';
import { isOpenEnd, type KeyRange } from '../protocol/key-range.js';
import { keyspacePrefix, toOneByteString } from '../protocol/keyspace.js';
import type { Version } from './version.js';

/** A map whose keys are sorted. */
export type SortedBTree<K, V> = BTreeLibrary.default<K, V>;
type SortedBTreeClass = new <K, V>(entries?: [K, V][], compare?: (a: K, b: K) => number) => SortedBTree<K, V>;

/** The library is a CommonJS module with a default export: loaders differ in how many times they wrap it. */
export const BTree: SortedBTreeClass = unwrap(sortedBTree);

function unwrap(module: unknown): SortedBTreeClass {
  let inner = module;
  while (typeof inner === 'object' && inner !== null && 'default' in inner) inner = inner.default;
  return inner as SortedBTreeClass;
}

/** A key and its newest version. */
export interface KeyEntry {
  readonly key: string;
  newest: Version;
}

export type KeyWalk = IterableIterator<readonly [string, KeyEntry]>;

/** `live` skips the keys whose newest version is a delete. */
export type WhichKeys = 'all' | 'live';

/** Memory that a key takes beside its characters, in both structures, in bytes; measured on Node 24. */
export const KEY_BYTES = 145;

type KeyTree = SortedBTree<string, KeyEntry>;

/** Memory that a key takes while this is its only version, in bytes; 0 for a delete. */
export function liveBytesOf(version: Version | undefined): number {
  return version === undefined || version.deleted ? 0 : KEY_BYTES + version.key.length + version.bytes;
}

function compareKeys(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/**
 * The newest version of every key, by composite key. A hash map serves lookups, and a B-tree serves ranges. Overwriting
 * a key changes neither structure.
 *
 * Deleted keys stay until compaction, in a separate tree. A queue leaves many of them behind, and they must not slow
 * down reads of the current revision.
 */
export class KeyIndex {
  readonly #byKey = new Map<string, KeyEntry>();
  readonly #live: KeyTree = new BTree(undefined, compareKeys);
  readonly #deleted: KeyTree = new BTree(undefined, compareKeys);
  #bytes = 0;
  #liveBytes = 0;

  /** Keys held, deleted ones that compaction has not dropped yet included. */
  get size(): number {
    return this.#byKey.size;
  }

  /** Memory that the keys take, in bytes, without their versions; an estimate. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The sum of `liveBytesOf` over the newest versions. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  get(key: string): Version | undefined {
    return this.#byKey.get(key)?.newest;
  }

  set(key: string, newest: Version): void {
    const entry = this.#byKey.get(key);
    this.#liveBytes += liveBytesOf(newest) - liveBytesOf(entry?.newest);
    if (entry !== undefined) {
      if (entry.newest.deleted !== newest.deleted) {
        this.#treeOf(entry.newest).delete(key);
        this.#treeOf(newest).set(key, entry);
      }
      entry.newest = newest;
      return;
    }
    const added: KeyEntry = { key, newest };
    this.#byKey.set(key, added);
    this.#treeOf(newest).set(key, added);
    this.#bytes += KEY_BYTES + key.length;
  }

  delete(key: string): void {
    const newest = this.get(key);
    if (newest === undefined) return;
    this.#liveBytes -= liveBytesOf(newest);
    this.#byKey.delete(key);
    this.#treeOf(newest).delete(key);
    this.#bytes -= KEY_BYTES + key.length;
  }

  #treeOf(newest: Version): KeyTree {
    return newest.deleted ? this.#deleted : this.#live;
  }

  /** Keys from `low` on, ascending. The pair is reused. The walk is valid until the index changes. */
  ascending(low: string, keys: WhichKeys = 'all'): KeyWalk {
    const live = this.#live.entries(low, []);
    if (keys === 'live' || this.#deleted.size === 0) return live;
    return merged(live, this.#deleted.entries(low, []), -1);
  }

  /** Like `ascending`, for the keys below `high`, descending. */
  descending(high: string, keys: WhichKeys = 'all'): KeyWalk {
    const live = this.#live.entriesReversed(high, [], true);
    if (keys === 'live' || this.#deleted.size === 0) return live;
    return merged(live, this.#deleted.entriesReversed(high, [], true), 1);
  }
}

/** Merges two walks without common keys. @param order The result of `compareKeys` for a key and its successor. */
function* merged(one: KeyWalk, other: KeyWalk, order: number): KeyWalk {
  let next = other.next();
  for (const pair of one) {
    for (; next.done !== true && compareKeys(next.value[0], pair[0]) === order; next = other.next()) yield next.value;
    yield pair;
  }
  for (; next.done !== true; next = other.next()) yield next.value;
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
