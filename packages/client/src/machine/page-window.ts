import { toOneByteString } from '@flotilla/protocol/internal';
import type { Order } from './listing-cursor.js';

/** Of the entries behind a page, this many are remembered. */
const BEHIND_MAX = 16;

/** The change of one entry of an index. */
export interface EntryChange {
  readonly position: Uint8Array;
  readonly isPut: boolean;
}

/** Tells which changes of a search's entries alter one page of it. */
export class PageWindow {
  readonly #order: Order;
  readonly #start: string | undefined;
  /** The last entry of the page, if there are more. */
  readonly #last: string | undefined;
  /** While one of these entries exists, the page has a cursor. */
  readonly #behind: Set<string>;

  /** @param start The position after which the page begins */
  constructor(
    order: Order,
    start: Uint8Array | undefined,
    last: Uint8Array | undefined,
    behind: readonly Uint8Array[],
  ) {
    this.#order = order;
    this.#start = start && toOneByteString(start);
    this.#last = last !== undefined && behind.length > 0 ? toOneByteString(last) : undefined;
    this.#behind = new Set(behind.map((position) => toOneByteString(position)));
  }

  /** Takes some changes, in their order. Returns whether the page must be read again. */
  isAlteredBy(changes: Iterable<EntryChange>): boolean {
    for (const { position, isPut } of changes) {
      const key = toOneByteString(position);
      if (this.#start !== undefined && !this.#isAfter(key, this.#start)) continue;
      if (this.#last === undefined || !this.#isAfter(key, this.#last)) return true;
      if (!isPut) this.#behind.delete(key);
      else if (this.#behind.size < BEHIND_MAX) this.#behind.add(key);
    }
    return this.#last !== undefined && this.#behind.size === 0;
  }

  #isAfter(key: string, other: string): boolean {
    return this.#order === 'ascend' ? key > other : key < other;
  }
}
