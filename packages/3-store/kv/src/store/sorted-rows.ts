import { NO_ROW } from './version.js';

/** The order of rows: each has a one-byte string as its key, and no two have the same. */
export interface RowOrder {
  keyOf(row: number): string;
  /** Negative: the row's key comes before `key`. */
  compare(row: number, key: string): number;
  /** A faster way to the result of {@link fourBytes} for the row's key. */
  fourBytes?(row: number, start: number): number;
}

const LEAF_ROWS = 256;
/** A slot of a leaf has two numbers: four bytes of the key, and the row. */
const SLOT = 2;
const LEAF_BYTES = LEAF_ROWS * SLOT * Int32Array.BYTES_PER_ELEMENT;
/** Heap that a leaf takes beside its lowest key, in bytes; measured on Node 24. */
const LEAF_HEAP_BYTES = 300;

/** The rows whose keys are at least `low`, and below the `low` of the next leaf. */
interface Leaf {
  readonly low: string;
  readonly slots: Int32Array;
  size: number;
  /** The length of the prefix that all possible keys of the leaf share. The slots hold the four bytes after it. */
  shared: number;
}

/**
 * A sorted set of rows in typed arrays: a B-tree with one inner node. A search reads hardly any key, because a leaf
 * holds the bytes in which its keys differ (Graefe and Larson, "B-tree indexes and CPU caches", 2001). Keys that come
 * in order, as in a restore, are appended without a search and fill their leaves.
 */
export class SortedRows {
  readonly #order: RowOrder;
  readonly #leaves: Leaf[] = [];
  #size = 0;
  #heapBytes = 0;
  /** The result of the last search, since a write follows a read of the same key. */
  #sought: string | undefined;
  #leafAt = 0;
  #slotAt = 0;
  #isFound = false;

  constructor(order: RowOrder) {
    this.#order = order;
  }

  get size(): number {
    return this.#size;
  }

  /** Memory on the heap, in bytes; an estimate. */
  get heapBytes(): number {
    return this.#heapBytes;
  }

  /** Memory outside the heap, in bytes. */
  get bytes(): number {
    return this.#leaves.length * LEAF_BYTES;
  }

  /** The row with the lowest key, or `NO_ROW`. */
  get first(): number {
    return this.#size === 0 ? NO_ROW : rowAt(this.#leaf(0), 0);
  }

  /** The row with the highest key, or `NO_ROW`. */
  get last(): number {
    const leaf = this.#leaves.at(-1);
    return leaf === undefined ? NO_ROW : rowAt(leaf, leaf.size - 1);
  }

  /** Adds a row whose key is above all others. */
  append(row: number): void {
    const leaf = this.#leaves.at(-1);
    if (leaf === undefined || leaf.size === LEAF_ROWS) return this.set(this.#order.keyOf(row), row);
    leaf.slots[leaf.size * SLOT] = this.#fourBytesOf(row, leaf.shared);
    leaf.slots[leaf.size++ * SLOT + 1] = row;
    this.#size++;
    this.#sought = undefined;
  }

  /** The row with this key, or `NO_ROW`. */
  get(key: string): number {
    return this.#size > 0 && this.#seek(key) ? rowAt(this.#leaf(this.#leafAt), this.#slotAt) : NO_ROW;
  }

  /** The first row from the key `low` on, or `NO_ROW`. */
  firstFrom(low: string): number {
    if (this.#size === 0) return NO_ROW;
    this.#seek(low);
    const leaf = this.#leaf(this.#leafAt);
    if (this.#slotAt < leaf.size) return rowAt(leaf, this.#slotAt);
    const next = this.#leaves[this.#leafAt + 1];
    return next === undefined ? NO_ROW : rowAt(next, 0);
  }

  /** The number of rows from the key `low` on, and below the key `high`. It adds up the sizes of their leaves. */
  countWithin(low: string, high: string): number {
    if (this.#size === 0 || low >= high) return 0;
    this.#seek(low);
    const firstLeaf = this.#leafAt;
    let count = -this.#slotAt;
    this.#seek(high);
    for (let leafAt = firstLeaf; leafAt < this.#leafAt; leafAt++) count += this.#leaf(leafAt).size;
    return count + this.#slotAt;
  }

  /** Adds a row, in place of any with the same key. */
  set(key: string, row: number): void {
    if (this.#leaves.length === 0) this.#addLeaf(0, '');
    if (this.#seek(key)) {
      this.#leaf(this.#leafAt).slots[this.#slotAt * SLOT + 1] = row;
      return;
    }
    if (this.#leaf(this.#leafAt).size === LEAF_ROWS) this.#split(key);
    const leaf = this.#leaf(this.#leafAt);
    const at = this.#slotAt * SLOT;
    if (this.#slotAt < leaf.size) leaf.slots.copyWithin(at + SLOT, at, leaf.size * SLOT);
    leaf.slots[at] = fourBytes(key, leaf.shared);
    leaf.slots[at + 1] = row;
    leaf.size++;
    this.#size++;
    this.#isFound = true;
  }

  delete(key: string): void {
    if (this.#size === 0 || !this.#seek(key)) return;
    const leafAt = this.#leafAt;
    const leaf = this.#leaf(leafAt);
    leaf.slots.copyWithin(this.#slotAt * SLOT, (this.#slotAt + 1) * SLOT, leaf.size * SLOT);
    leaf.size--;
    this.#size--;
    this.#sought = undefined;
    if (!this.#mergeIfSmall(leafAt - 1)) this.#mergeIfSmall(leafAt);
    if (this.#size > 0) return;
    this.#leaves.length = 0;
    this.#heapBytes = 0;
  }

  /** The rows from the key `low` on. Valid until the set changes. */
  *ascending(low: string): Generator<number, void, undefined> {
    if (this.#size === 0) return;
    this.#seek(low);
    for (let leafAt = this.#leafAt, at = this.#slotAt; leafAt < this.#leaves.length; leafAt++, at = 0) {
      for (const leaf = this.#leaf(leafAt); at < leaf.size; at++) yield rowAt(leaf, at);
    }
  }

  /** The rows below the key `high`, descending. Valid until the set changes. */
  *descending(high: string): Generator<number, void, undefined> {
    if (this.#size === 0) return;
    this.#seek(high);
    for (let leafAt = this.#leafAt, end = this.#slotAt; leafAt >= 0; leafAt--, end = LEAF_ROWS) {
      const leaf = this.#leaf(leafAt);
      for (let at = Math.min(end, leaf.size) - 1; at >= 0; at--) yield rowAt(leaf, at);
    }
  }

  #leaf(at: number): Leaf {
    return this.#leaves[at] as Leaf;
  }

  /** Finds the first slot whose key is not below `key`, and returns whether it has that key. */
  #seek(key: string): boolean {
    if (key === this.#sought) return this.#isFound;
    this.#sought = key;
    this.#leafAt = this.#leafOf(key);
    const leaf = this.#leaf(this.#leafAt);
    const wanted = fourBytes(key, leaf.shared);
    let low = 0;
    let high = leaf.size;
    // In the last leaf, look at the last row first.
    let middle = this.#leafAt === this.#leaves.length - 1 ? high - 1 : high >>> 1;
    for (; low < high; middle = (low + high) >>> 1) {
      const held = leaf.slots[middle * SLOT] as number;
      const order = held === wanted ? this.#order.compare(rowAt(leaf, middle), key) : held < wanted ? -1 : 1;
      if (order === 0) break;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    this.#isFound = low < high;
    this.#slotAt = this.#isFound ? middle : low;
    return this.#isFound;
  }

  #leafOf(key: string): number {
    let low = 0;
    let high = this.#leaves.length - 1;
    for (let middle = high; low < high; middle = (low + high + 1) >>> 1) {
      if (this.#leaf(middle).low <= key) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Makes room for `key` at the place of the last search, which it updates. */
  #split(key: string): void {
    const leafAt = this.#leafAt;
    const left = this.#leaf(leafAt);
    const isAppend = this.#slotAt === LEAF_ROWS && leafAt === this.#leaves.length - 1;
    const kept = isAppend ? LEAF_ROWS : LEAF_ROWS / 2;
    const right = this.#addLeaf(leafAt + 1, isAppend ? key : this.#order.keyOf(rowAt(left, kept)));
    right.slots.set(left.slots.subarray(kept * SLOT));
    right.size = LEAF_ROWS - kept;
    right.shared = left.shared;
    left.size = kept;
    this.#refit(leafAt);
    this.#refit(leafAt + 1);
    if (key < right.low) return;
    this.#leafAt++;
    this.#slotAt -= kept;
  }

  #addLeaf(at: number, low: string): Leaf {
    const leaf = { low, slots: new Int32Array(LEAF_ROWS * SLOT), size: 0, shared: 0 };
    this.#leaves.splice(at, 0, leaf);
    this.#heapBytes += LEAF_HEAP_BYTES + low.length;
    return leaf;
  }

  /** Moves the next leaf into this one, if one of them is empty or both together are half empty. */
  #mergeIfSmall(leafAt: number): boolean {
    if (leafAt < 0 || leafAt + 1 === this.#leaves.length) return false;
    const left = this.#leaf(leafAt);
    const right = this.#leaf(leafAt + 1);
    if (left.size > 0 && right.size > 0 && left.size + right.size > LEAF_ROWS / 2) return false;
    left.slots.set(right.slots.subarray(0, right.size * SLOT), left.size * SLOT);
    left.size += right.size;
    this.#leaves.splice(leafAt + 1, 1);
    this.#heapBytes -= LEAF_HEAP_BYTES + right.low.length;
    this.#refit(leafAt, left.shared !== right.shared);
    return true;
  }

  /** Renews the bytes in the slots of a leaf whose bounds have changed. */
  #refit(leafAt: number, isMixed: boolean = false): void {
    const leaf = this.#leaf(leafAt);
    const shared = sharedLength(leaf.low, this.#leaves[leafAt + 1]?.low ?? '');
    if (shared === leaf.shared && !isMixed) return;
    leaf.shared = shared;
    for (let at = 0; at < leaf.size; at++) leaf.slots[at * SLOT] = this.#fourBytesOf(rowAt(leaf, at), shared);
  }

  #fourBytesOf(row: number, start: number): number {
    return this.#order.fourBytes?.(row, start) ?? fourBytes(this.#order.keyOf(row), start);
  }
}

function rowAt({ slots }: Leaf, at: number): number {
  return slots[at * SLOT + 1] as number;
}

/** The bytes of a key from `start` on, padded with zeros, as a signed number that sorts like them. */
function fourBytes(key: string, start: number): number {
  let bytes = 0;
  for (let at = start; at < start + 4; at++) bytes = (bytes << 8) | (at < key.length ? key.charCodeAt(at) : 0);
  return bytes ^ (1 << 31);
}

function sharedLength(one: string, other: string): number {
  const most = Math.min(one.length, other.length);
  let length = 0;
  while (length < most && one.charCodeAt(length) === other.charCodeAt(length)) length++;
  return length;
}
