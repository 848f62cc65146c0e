// Finds the instances of a machine in the order of their keys. The store has them in another order: the brace that
// closes a key sorts after most characters, and `%`, `{` and `}` are escaped.
import { listedFormOf } from '@flotilla/protocol/internal';
import type { KvStore } from './kv-store.js';

/**
 * The ranges of what may follow the start of a stored key, in the order of what it stands for. The first one ends the
 * key, and the second is the instance without a key.
 */
const BRANCHES: readonly (readonly [low: string, high: string])[] = [
  ['}', '~'],
  ['%}', '%~'],
  ['', '%'],
  ['%25', '%26'],
  ['&', '{'],
  ['%7B', '%7C'],
  ['|', '}'],
  ['%7D', '%7E'],
  ['~', '\u00ff'],
];
const BRANCHES_BACKWARDS = /* @__PURE__ */ BRANCHES.toReversed();

/**
 * One walk through the keys below a prefix, as through a radix tree (Morrison, "PATRICIA", 1968). It takes a few
 * searches for each instance, however many keys that has. Valid until the next write.
 */
export class InstanceOrder {
  readonly #store: KvStore;
  readonly #position: string;
  readonly #isDescending: boolean;

  /** @param position In the listed form. The walk ascends from it on, or descends below it */
  constructor(store: KvStore, position: string, isDescending: boolean) {
    this.#store = store;
    this.#position = position;
    this.#isDescending = isDescending;
  }

  /** Yields the key of the head of each instance that has keys with the prefix. The head itself may be missing. */
  *below(prefix: string): Generator<string, void, undefined> {
    const [first, last] = [this.#next(prefix, endOf(prefix), false), this.#next(prefix, endOf(prefix), true)];
    if (first !== undefined && last !== undefined) yield* this.#between(prefix, first, last);
  }

  /** @param first With `last`: the lowest and the highest stored key of some instances, which begin with `known` */
  *#between(known: string, first: string, last: string): Generator<string, void, undefined> {
    const start = commonStart(first, last, known.length);
    const end = start.indexOf('}');
    if (end >= 0 || first === last) {
      const head = start.slice(0, end + 1);
      if (end >= 0 && listedFormOf(head) < this.#position === this.#isDescending) yield head;
      return;
    }
    // An escape is not cut in two.
    const stem = start.replace(/%[27]?$/, '');
    if (stem.length < known.length || this.#isPassed(listedFormOf(stem))) return;
    for (const [low, high] of this.#isDescending ? BRANCHES_BACKWARDS : BRANCHES) {
      if (stem + high > first && stem + low <= last) yield* this.#branches(stem, low, high);
    }
  }

  *#branches(stem: string, low: string, high: string): Generator<string, void, undefined> {
    const isDescending = this.#isDescending;
    const length = stem.length + Math.max(1, low.length);
    for (let [from, until] = [stem + low, stem + high]; ;) {
      const near = this.#next(from, until, isDescending);
      if (near === undefined) return;
      // Only a key that a client has written ends before its brace.
      const prefix = near.slice(0, length);
      const after = near === stem ? `${stem}\0` : endOf(prefix);
      if (near !== stem && !this.#isPassed(listedFormOf(prefix))) {
        const far = this.#next(prefix, after, !isDescending) as string;
        yield* isDescending ? this.#between(prefix, far, near) : this.#between(prefix, near, far);
      }
      if (isDescending) until = prefix;
      else from = after;
    }
  }

  /** Whether all listed keys with a start lie before the position, in the direction of the walk. */
  #isPassed(start: string): boolean {
    return this.#isDescending ? start >= this.#position : start < this.#position && !this.#position.startsWith(start);
  }

  /** The first live key of a range, or its last. */
  #next(low: string, high: string, isLast: boolean): string | undefined {
    const store = this.#store;
    for (const [key, { newest }] of isLast ? store.descending(high, 'live') : store.ascending(low, 'live')) {
      if (key < low || key >= high) break;
      if (!newest.deleted) return key;
    }
    return undefined;
  }
}

function commonStart(one: string, other: string, knownLength: number): string {
  let length = knownLength;
  while (length < one.length && one[length] === other[length]) length++;
  return one.slice(0, length);
}

/** The first key behind all that have a prefix. UTF-8 has no byte 255, so the last one can be raised. */
function endOf(prefix: string): string {
  return prefix.slice(0, -1) + String.fromCharCode(Math.min(0xff, prefix.charCodeAt(prefix.length - 1) + 1));
}
