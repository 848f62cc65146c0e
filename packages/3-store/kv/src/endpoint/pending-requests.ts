import type { CommandAnswer } from '@flotilla/protocol';

/** Receives the answer to a request. Its methods never throw, even after the connection has closed. */
export interface Requester {
  /** The connection is closed, so its requests can be dropped. */
  readonly closed: boolean;
  /** Stands for the subject of its token, if it has one. */
  readonly owner?: string | undefined;
  /** The result of a proposal, with the leading byte that the session's state machine adds. */
  answer(id: number, body: Uint8Array): void;
  /** The answer of a read. */
  readAnswer(id: number, answer: CommandAnswer): void;
  /** The request was refused, or its outcome is not known. */
  fail(id: number, error: unknown): void;
}

/** Stores items under small reusable numbers, by which completions identify their callers. */
export class SlotTable<T> {
  readonly #items: (T | undefined)[] = [];
  readonly #free: number[] = [];

  get size(): number {
    return this.#items.length - this.#free.length;
  }

  /** Stores an item and returns its slot. */
  put(item: T): number {
    const slot = this.#free.pop() ?? this.#items.length;
    this.#items[slot] = item;
    return slot;
  }

  /** Removes and returns the item in a slot; undefined if the slot is free. */
  take(slot: number): T | undefined {
    const item = this.#items[slot];
    if (item === undefined) return undefined;
    this.#items[slot] = undefined;
    this.#free.push(slot);
    return item;
  }
}
