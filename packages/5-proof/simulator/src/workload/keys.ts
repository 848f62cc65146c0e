import type { Prng } from '@flotilla/runtime/virtual';

/** The keys that clients compete for. */
export interface Keys {
  readonly prefix: string;
  /** All keys that were ever in use. */
  readonly all: readonly string[];
  /** Picks the key for the next operation. */
  draw(prng: Prng): string;
  /** Called for each operation with an unknown outcome. */
  indeterminate?(key: string): void;
}

/** Two keys with the same hash tag, which are always written together. */
export const PAIR_PREFIX = '{pair}';
export const PAIR: readonly [string, string] = [`${PAIR_PREFIX}a`, `${PAIR_PREFIX}b`];

/** The same keys for a whole run. */
export function fixedKeys(prefix: string, count: number): Keys {
  const all = Array.from({ length: count }, (_, at) => `${prefix}${at}`);
  return { prefix, all, draw: (prng) => prng.pick(all) };
}

/** Number of keys of a `KeyRing` in use at the same time: few, so that clients compete for them. */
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

/** Keys that are replaced by new ones before their histories get too hard to check. */
export class KeyRing implements Keys {
  readonly prefix: string;
  readonly #tag: string;
  readonly #keys: Key[];
  readonly #all: string[] = [];

  /** Every second key has the `tag`. */
  constructor(prefix: string, tag = '') {
    this.#tag = tag;
    this.prefix = prefix;
    this.#keys = Array.from({ length: KEYS }, () => this.#fresh());
  }

  get all(): readonly string[] {
    return this.#all;
  }

  draw(prng: Prng): string {
    const place = prng.integer(0, this.#keys.length);
    const key = this.#keys[place] ?? this.#fresh();
    key.operations++;
    if (key.operations >= OPERATIONS_MAX) this.#keys[place] = this.#fresh();
    return key.name;
  }

  indeterminate(name: string): void {
    const place = this.#keys.findIndex((key) => key.name === name);
    const key = this.#keys[place];
    if (key !== undefined && ++key.indeterminate >= INDETERMINATE_MAX) this.#keys[place] = this.#fresh();
  }

  #fresh(): Key {
    const name = `${this.prefix}${this.#all.length % 2 === 0 ? this.#tag : ''}${this.#all.length}`;
    this.#all.push(name);
    return { name, operations: 0, indeterminate: 0 };
  }
}
