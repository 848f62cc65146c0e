import { invariant } from '@flotilla/errors';

interface Share<T> {
  readonly waiting: Set<T>;
  running: number;
}

/**
 * A queue whose owners take turns, with a limit on the items that run at a time. An owner with nothing running goes
 * first. It may even exceed the limit while fewer owners than that are served, so that one whose items hang holds up no
 * other. Hence fewer than twice the limit ever run.
 */
export class FairQueue<T> {
  readonly #limit: number;
  readonly #ownerOf: (item: T) => string;
  readonly #shares = new Map<string, Share<T>>();
  /** The owners with waiting items, in the order of their turns: those with nothing running, and the others. */
  readonly #unserved = new Set<Share<T>>();
  readonly #served = new Set<Share<T>>();
  #running = 0;

  constructor(limit: number, ownerOf: (item: T) => string) {
    this.#limit = limit;
    this.#ownerOf = ownerOf;
  }

  get running(): number {
    return this.#running;
  }

  /** The waiting items. */
  *[Symbol.iterator](): Generator<T, void> {
    for (const { waiting } of this.#shares.values()) yield* waiting;
  }

  add(item: T): void {
    this.#change(item, ({ waiting }) => waiting.add(item));
  }

  /** Returns whether the item was waiting. */
  delete(item: T): boolean {
    return this.#change(item, ({ waiting }) => waiting.delete(item));
  }

  /** The next item, if one may start. It counts as running until `finish`. */
  take(): T | undefined {
    const runningOwners = this.#shares.size - this.#unserved.size;
    const isUnserved = this.#unserved.size > 0;
    if ((isUnserved ? runningOwners : this.#running) >= this.#limit) return undefined;
    const [share] = isUnserved ? this.#unserved : this.#served;
    if (share === undefined) return undefined;
    const [item] = share.waiting;
    invariant(item !== undefined, 'an owner without waiting items has a turn');
    this.#served.delete(share);
    this.#running++;
    share.running++;
    this.delete(item);
    return item;
  }

  finish(item: T): void {
    this.#running--;
    this.#change(item, (share) => invariant(share.running-- > 0, 'an item has finished that was not running'));
  }

  #change<Result>(item: T, change: (share: Share<T>) => Result): Result {
    const owner = this.#ownerOf(item);
    const share = this.#shares.get(owner) ?? { waiting: new Set<T>(), running: 0 };
    const result = change(share);
    const isWaiting = share.waiting.size > 0;
    if (isWaiting || share.running > 0) this.#shares.set(owner, share);
    else this.#shares.delete(owner);
    if (isWaiting && share.running === 0) this.#unserved.add(share);
    else this.#unserved.delete(share);
    if (isWaiting && share.running > 0) this.#served.add(share);
    else this.#served.delete(share);
    return result;
  }
}
