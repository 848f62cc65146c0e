import { toOneByteString } from '@flotilla/protocol/internal';
import type { Order } from './listing-cursor.js';

/** Of the entries behind a page, this many are remembered. */
const BEHIND_MAX = 16;

/** The change of one entry of an index. */
export interface EntryChange {
  readonly position: Uint8Array;
  readonly isPut: boolean;
}

/** Tells which changes alter a page of a search, among those from its start to a few entries behind it. */
export class PageWindow {
  readonly #order: Order;
  /** The last entry of the page, if there are more. */
  readonly #last: string | undefined;
  /** While one of these entries exists, the page has a cursor. */
  readonly #behind: Set<string>;

  constructor(order: Order, last: Uint8Array | undefined, behind: readonly Uint8Array[]) {
    this.#order = order;
    this.#last = last && toOneByteString(last);
    this.#behind = new Set(behind.map((position) => toOneByteString(position)));
  }

  /**
   * Takes some changes, in their order. Returns what they alter: the page, perhaps its cursor, or only what is behind.
   */
  take(changes: Iterable<EntryChange>): 'page' | 'cursor' | 'behind' {
    for (const { position, isPut } of changes) {
      const key = toOneByteString(position);
      if (this.#last === undefined || !this.#isAfter(key, this.#last)) return 'page';
      if (!isPut) this.#behind.delete(key);
      else if (this.#behind.size < BEHIND_MAX) this.#behind.add(key);
    }
    return this.#behind.size === 0 ? 'cursor' : 'behind';
  }

  #isAfter(key: string, other: string): boolean {
    return this.#order === 'ascend' ? key > other : key < other;
  }
}
