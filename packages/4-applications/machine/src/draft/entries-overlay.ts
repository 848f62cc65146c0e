import { type Entries, entriesOf, isObject } from '@flotilla/machine-format/internal';
import type { OverlayHost } from './overlay.js';

export type Entry = readonly [key: unknown, value: unknown];

/** Makes an item of an iteration. For a key of a Map's base, it gets the base's value, which saves a lookup. */
export type Reader = (key: unknown, stored: unknown) => unknown;

/**
 * The changes to a large object, Map or Set, kept beside it. Its entries are those of the base, then the added ones.
 */
export class EntriesOverlay implements Entries {
  readonly base: object;
  /** Keys of the base. One that was set again is also in `added`, since it has moved to the end. */
  readonly removed: Set<unknown> = new Set();
  readonly added: Map<unknown, unknown> = new Map();
  /** The present values of the base's keys that were read or written, but for those in `#scanned`. */
  readonly #touched = new Map<unknown, unknown>();
  /** What the last scan has read. Most runs look none of it up again, and a Map would double the time of the scan. */
  #scanned: Entry[] = [];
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

  /** The base's keys that were read or written, with their present values. */
  get touched(): readonly Entry[] {
    return [...this.#touched, ...this.#scanned];
  }

  /** Gives `itemOf` of each key. Like the iterator of a Map, it sees the changes that are made meanwhile. */
  *items(itemOf: Reader): Generator<unknown, void, undefined> {
    const values = this.base instanceof Map ? this.base.values() : undefined;
    for (const key of this.#entries.keys()) {
      // Such a key can itself be changed, and a patch cannot name it.
      if (isObject(key)) this.#host.needPlainCopy();
      const stored: unknown = values?.next().value;
      if (!this.#isRemoved(key)) yield itemOf(key, stored);
    }
    for (const key of this.added.keys()) yield itemOf(key, undefined);
  }

  keys(): Iterable<unknown> {
    return this.items((key) => key);
  }

  has(key: unknown): boolean {
    return this.#isKept(key) || this.added.has(key);
  }

  get(key: unknown): unknown {
    if (!this.#isKept(key)) return this.added.get(key);
    const touched = this.#allTouched();
    if (touched.has(key)) return touched.get(key);
    const value = this.#host.handOut(this.#entries.get(key));
    if (isObject(value)) touched.set(key, value);
    return value;
  }

  /** Returns a faster `get` for one iteration over a Map. */
  scanner(): Reader {
    const scanned: Entry[] = [];
    return (key, stored) => {
      if (this.#scanned !== scanned) {
        this.#allTouched();
        this.#scanned = scanned;
      }
      const mayDiffer = this.#touched.size + this.added.size > 0;
      if (mayDiffer && (this.#touched.has(key) || this.added.has(key))) return this.get(key);
      const value = this.#host.handOut(stored);
      if (isObject(value)) scanned.push([key, value]);
      return value;
    };
  }

  set(key: unknown, value: unknown): void {
    (this.#isKept(key) ? this.#allTouched() : this.added).set(key, value);
  }

  delete(key: unknown): boolean {
    if (!this.#isKept(key)) return this.added.delete(key);
    this.#allTouched().delete(key);
    this.removed.add(key);
    return true;
  }

  #allTouched(): Map<unknown, unknown> {
    if (this.#scanned.length > 0) for (const [key, value] of this.#scanned.splice(0)) this.#touched.set(key, value);
    return this.#touched;
  }

  #isKept(key: unknown): boolean {
    return this.#entries.has(key) && !this.#isRemoved(key);
  }

  #isRemoved(key: unknown): boolean {
    return this.removed.size > 0 && this.removed.has(key);
  }
}
