/** A queue with one reader at a time. After the end, the remaining items can still be read. */
export class Mailbox<T> {
  #items: T[] = [];
  /** Items before this index were read. */
  #head = 0;
  #end: { readonly error: Error | undefined } | undefined;
  #taker: { readonly resolve: (item: T | undefined) => void; readonly reject: (error: Error) => void } | undefined;

  /** Number of queued items. */
  get size(): number {
    return this.#items.length - this.#head;
  }

  get ended(): boolean {
    return this.#end !== undefined;
  }

  /** Adds an item. Ignored after the end. */
  push(item: T): void {
    if (this.#end !== undefined) return;
    const taker = this.#taker;
    if (taker === undefined) {
      this.#items.push(item);
      return;
    }
    this.#taker = undefined;
    taker.resolve(item);
  }

  /** Returns the oldest item, if any. */
  shift(): T | undefined {
    if (this.size === 0) return undefined;
    const item = this.#items[this.#head];
    this.#head++;
    if (this.#head > 64 && this.#head * 2 > this.#items.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }

  /** Resolves to the next item, or undefined at the end; rejects if it ended with an error. */
  take(): Promise<T | undefined> {
    if (this.size > 0) return Promise.resolve(this.shift());
    if (this.#end !== undefined) {
      return this.#end.error === undefined ? Promise.resolve(undefined) : Promise.reject(this.#end.error);
    }
    if (this.#taker !== undefined)
      return Promise.reject(new TypeError('another caller is already waiting for the next item'));
    return new Promise((resolve, reject) => {
      this.#taker = { resolve, reject };
    });
  }

  /** Ends the queue. The remaining items can still be read. */
  end(): void {
    this.#finish(undefined);
  }

  /** Ends the queue with an error and drops the remaining items. */
  fail(error: Error): void {
    if (this.#end !== undefined) return;
    this.#items = [];
    this.#head = 0;
    this.#finish(error);
  }

  #finish(error: Error | undefined): void {
    if (this.#end !== undefined) return;
    this.#end = { error };
    const taker = this.#taker;
    this.#taker = undefined;
    if (taker === undefined) return;
    if (error === undefined) taker.resolve(undefined);
    else taker.reject(error);
  }
}
