/**
 * A binary heap from which any item can be removed. An item's `slot` is its place in the heap, or -1 if it is not
 * queued.
 */
export class Heap<T extends { slot: number }> {
  readonly #heap: T[] = [];
  readonly #before: (a: T, b: T) => boolean;

  constructor(before: (a: T, b: T) => boolean) {
    this.#before = before;
  }

  get size(): number {
    return this.#heap.length;
  }

  peek(): T | undefined {
    return this.#heap[0];
  }

  at(slot: number): T | undefined {
    return this.#heap[slot];
  }

  push(item: T): void {
    this.#heap.push(item);
    this.#up(this.#heap.length - 1, item);
  }

  pop(): T | undefined {
    const first = this.#heap[0];
    if (first !== undefined) this.remove(first);
    return first;
  }

  /** Removes the item if it is queued. */
  remove(item: T): void {
    const slot = item.slot;
    if (slot < 0) return;
    item.slot = -1;
    const last = this.#heap.pop();
    if (last === undefined || last === item) return;
    const parent = this.#heap[(slot - 1) >> 1];
    if (slot > 0 && parent !== undefined && this.#before(last, parent)) this.#up(slot, last);
    else this.#down(slot, last);
  }

  #up(start: number, item: T): void {
    const heap = this.#heap;
    let slot = start;
    while (slot > 0) {
      const parentSlot = (slot - 1) >> 1;
      const parent = heap[parentSlot];
      if (parent === undefined || !this.#before(item, parent)) break;
      heap[slot] = parent;
      parent.slot = slot;
      slot = parentSlot;
    }
    heap[slot] = item;
    item.slot = slot;
  }

  #down(start: number, item: T): void {
    const heap = this.#heap;
    let slot = start;
    for (;;) {
      let childSlot = 2 * slot + 1;
      let child = heap[childSlot];
      if (child === undefined) break;
      const right = heap[childSlot + 1];
      if (right !== undefined && this.#before(right, child)) {
        child = right;
        childSlot += 1;
      }
      if (!this.#before(child, item)) break;
      heap[slot] = child;
      child.slot = slot;
      slot = childSlot;
    }
    heap[slot] = item;
    item.slot = slot;
  }
}

/**
 * The items of a heap in order. Taking k of them costs O(k log k). Valid until the heap changes. As a method, this
 * would be in every page's bundle.
 */
export function* ascending<T extends { slot: number }>(
  heap: Heap<T>,
  before: (a: T, b: T) => boolean,
): Generator<T, void, undefined> {
  const candidates = new Heap<{ readonly item: T; slot: number }>((a, b) => before(a.item, b.item));
  for (let item = heap.peek(); item !== undefined; item = candidates.pop()?.item) {
    yield item;
    for (const child of [heap.at(2 * item.slot + 1), heap.at(2 * item.slot + 2)])
      if (child !== undefined) candidates.push({ item: child, slot: -1 });
  }
}
