import { type Entries, entriesOf, isObject } from '@flotilla/machine-format/internal';
import type { OverlayHost } from './overlay.js';

/**
 * The changes to a large object, Map or Set, kept beside it. Its entries are those of the base, then the added ones.
 */
export class EntriesOverlay implements Entries {
  readonly base: object;
  /** The present values of the base's keys that were read or written. */
  readonly touched: Map<unknown, unknown> = new Map();
  /** Keys of the base. One that was set again is also in `added`, since it has moved to the end. */
  readonly removed: Set<unknown> = new Set();
  readonly added: Map<unknown, unknown> = new Map();
  readonly #entries: Entries;
  readonly #host: OverlayHost;

  constructor(base: object, host: OverlayHost) {
    this.base = base;
    this.#entries = entriesOf(base);
    this.#host = host;
  }

  get size(): number {
    return this.#entries.size - this.removed.size + this.added.size;
  }

  /** Like the iterator of a Map, it sees the changes that are made meanwhile. */
  *keys(): Generator<unknown, void, undefined> {
    for (const key of this.#entries.keys()) {
      // Such a key can itself be changed, and a patch cannot name it.
      if (isObject(key)) this.#host.needPlainCopy();
      if (!this.removed.has(key)) yield key;
    }
    yield* this.added.keys();
  }

  has(key: unknown): boolean {
    return this.#isKept(key) || this.added.has(key);
  }

  get(key: unknown): unknown {
    if (!this.#isKept(key)) return this.added.get(key);
    if (this.touched.has(key)) return this.touched.get(key);
    const value = this.#host.handOut(this.#entries.get(key));
    if (isObject(value)) this.touched.set(key, value);
    return value;
  }

  set(key: unknown, value: unknown): void {
    (this.#isKept(key) ? this.touched : this.added).set(key, value);
  }

  delete(key: unknown): boolean {
    if (!this.#isKept(key)) return this.added.delete(key);
    this.touched.delete(key);
    this.removed.add(key);
    return true;
  }

  #isKept(key: unknown): boolean {
    return this.#entries.has(key) && !this.removed.has(key);
  }
}
