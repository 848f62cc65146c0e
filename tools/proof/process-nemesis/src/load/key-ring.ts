import type { Prng } from '@flotilla/runtime/virtual';

/** Number of keys in use at the same time: few, so that clients compete for them. */
const KEYS = 6;
/**
 * Number of operations on a key before it is replaced by another one. This keeps the histories short and quick to
 * check.
 */
const OPERATIONS_MAX = 1_000;
/**
 * The same limit for operations with an unknown outcome. These are expensive to check, as they may have been applied at
 * any later time.
 */
const INDETERMINATE_MAX = 16;

interface Key {
  readonly name: string;
  operations: number;
  indeterminate: number;
}

/** The keys that clients use. */
export class KeyRing {
  readonly #prefix: string;
  readonly #tag: string;
  readonly #keys: Key[];
  readonly #all: string[] = [];

  /** Every second key has the `tag`. */
  constructor(prefix: string, tag = '') {
    this.#tag = tag;
    this.#prefix = prefix;
    this.#keys = Array.from({ length: KEYS }, () => this.#fresh());
  }

  /** All keys that were ever in use. */
  get all(): readonly string[] {
    return this.#all;
  }

  /** One of the keys in use. */
  draw(random: Prng): string {
    const place = random.integer(0, this.#keys.length);
    const key = this.#keys[place] ?? this.#fresh();
    key.operations++;
    if (key.operations >= OPERATIONS_MAX) this.#keys[place] = this.#fresh();
    return key.name;
  }

  /** Counts an operation with an unknown outcome. */
  indeterminate(name: string): void {
    const place = this.#keys.findIndex((key) => key.name === name);
    const key = this.#keys[place];
    if (key !== undefined && ++key.indeterminate >= INDETERMINATE_MAX) this.#keys[place] = this.#fresh();
  }

  #fresh(): Key {
    const name = `${this.#prefix}${this.#all.length % 2 === 0 ? this.#tag : ''}${this.#all.length}`;
    this.#all.push(name);
    return { name, operations: 0, indeterminate: 0 };
  }
}
