/** The array is shortened once this many items have been removed from its front. */
const REMOVED_MAX = 1_024;

/** A first-in, first-out queue. Unlike an array's, its `shift` stays fast when the queue is long. */
export class Queue<T> {
  #items: T[] = [];
  #head = 0;

  get length(): number {
    return this.#items.length - this.#head;
  }

  get first(): T | undefined {
    return this.#items[this.#head];
  }

  /** The item at a position from the front, or from the back if it is negative. */
  at(position: number): T | undefined {
    return this.#items.at(position < 0 ? position : this.#head + position);
  }

  push(item: T): void {
    this.#items.push(item);
  }

  shift(): T | undefined {
    const item = this.#items[this.#head++];
    if (this.#head >= this.#items.length) {
      this.clear();
    } else if (this.#head > REMOVED_MAX) {
      this.#items.splice(0, this.#head);
      this.#head = 0;
    }
    return item;
  }

  clear(): void {
    this.#items = [];
    this.#head = 0;
  }
}
