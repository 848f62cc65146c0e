import { Interner } from '../model/interner.js';

/** The number of the initial value, before any write. */
export const INITIAL = 0;

/**
 * The effect of an operation on an object whose written values are all different. Values are represented by numbers
 * from `INITIAL`. A path is what an operation saw: the value of the last overwrite (or `INITIAL`), then the appended
 * values in order. A path with one value shows the current value, but nothing about earlier ones.
 */
export type UniqueWriteRole =
  /** Overwrites the current value. */
  | { readonly kind: 'write'; readonly value: number }
  /** Appends to the current value. */
  | { readonly kind: 'append'; readonly value: number }
  /** Sees `path` and overwrites it in one step, like a successful compare-and-set. */
  | { readonly kind: 'replace'; readonly path: readonly number[]; readonly value: number }
  | { readonly kind: 'read'; readonly path: readonly number[] }
  /** An answer that no object of this kind can give. */
  | { readonly kind: 'impossible' }
  /** Gives no information: a read without an answer. */
  | { readonly kind: 'ignored' };

/** Numbers the values that are written to one object, and detects duplicates. */
export class ValueNumbers<Value> {
  readonly #values = new Interner<Value>();
  #areUnique = true;

  /** `initial` is the value before any write. It gets the number `INITIAL`. */
  constructor(initial: Value) {
    this.#values.number(initial);
  }

  /** Whether all written values are different from each other and from the initial one. */
  get areUnique(): boolean {
    return this.#areUnique;
  }

  /** The number of a written value. */
  written(value: Value): number {
    const known = this.#values.size;
    const number = this.#values.number(value);
    if (number < known) this.#areUnique = false;
    return number;
  }

  /** The number of a value that was seen. A value that was never written gets a number that no role writes. */
  seen(value: Value): number {
    return this.#values.number(value);
  }
}
