import { shown } from '@flotilla/errors/internal';

declare const console: { warn(...parts: unknown[]): void };

/** Warns once if `of(id)` seems to reach the instance without a key because `id` is undefined by accident. */
export class KeyHabits {
  readonly #machine: string;
  #hasUsedKeys = false;
  #hasWarned = false;

  constructor(machine: string) {
    this.#machine = machine;
  }

  /** @param given The arguments of `of` */
  note(given: readonly unknown[]): void {
    if (given[0] !== undefined) this.#hasUsedKeys = true;
    // A program with one instance writes `of()`, but needs `undefined` before its options.
    else if (!this.#hasWarned && given.length > 0 && (given.length === 1 || this.#hasUsedKeys)) {
      this.#hasWarned = true;
      const warning = new Error(
        `of(undefined) is the instance without a key of the machine ${shown(this.#machine)}. If you mean that one, write of()`,
      );
      console.warn('flotilla: a key is undefined:', Object.assign(warning, { name: 'Warning' }));
    }
  }
}
