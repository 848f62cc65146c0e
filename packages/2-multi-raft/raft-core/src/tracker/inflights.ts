import { invariant } from '../invariant.js';

/** The size of a window. All windows of a node share one such object. */
export interface InflightLimits {
  readonly maxInflightMessages: number;
  readonly maxInflightBytes: number;
}

/**
 * The append messages in flight to one follower, limited by count and bytes. Each message is identified by the index of
 * its last entry; the indexes increase.
 *
 * The window is full at `bytes >= maxInflightBytes`. One message may exceed that limit, so that a large entry can be
 * sent.
 */
export class Inflights {
  #bytes: number = 0;
  /**
   * The index and then the size of each message. Undefined while there is none, so an idle follower takes no memory.
   */
  #queue: number[] | undefined = undefined;
  /** Position of the oldest message in the queue. */
  #start: number = 0;
  readonly #limits: InflightLimits;

  constructor(limits: InflightLimits) {
    this.#limits = limits;
  }

  /** Messages in the window. */
  get count(): number {
    return this.#queue === undefined ? 0 : (this.#queue.length - this.#start) / 2;
  }

  /** Whether there is a byte limit. */
  get limitsBytes(): boolean {
    return this.#limits.maxInflightBytes !== Infinity;
  }

  /** Whether no further message may be sent. */
  get full(): boolean {
    return this.count === this.#limits.maxInflightMessages || this.#bytes >= this.#limits.maxInflightBytes;
  }

  /** Adds a message whose last entry is `index`. */
  add(index: number, bytes: number): void {
    invariant(!this.full, () => `inflight window is full: ${this.count} messages, ${this.#bytes} bytes`);
    if (this.#queue === undefined) this.#queue = [index, bytes];
    else this.#queue.push(index, bytes);
    this.#bytes += bytes;
  }

  /** Removes the messages whose last entry is at or below `index`: an acknowledgement covers all earlier entries. */
  freeUpTo(index: number): void {
    const queue = this.#queue;
    if (queue === undefined) return;
    for (; this.#start < queue.length && (queue[this.#start] as number) <= index; this.#start += 2) {
      this.#bytes -= queue[this.#start + 1] as number;
    }
    if (2 * this.#start < queue.length) return;
    this.#queue = this.#start === queue.length ? undefined : queue.slice(this.#start);
    this.#start = 0;
  }

  /** Removes all messages. */
  reset(): void {
    this.freeUpTo(Infinity);
  }

  /** A deep copy. */
  clone(): Inflights {
    const copy = new Inflights(this.#limits);
    copy.#bytes = this.#bytes;
    copy.#queue = this.#queue?.slice(this.#start);
    return copy;
  }
}
