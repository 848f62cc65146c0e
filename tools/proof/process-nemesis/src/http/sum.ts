import { FlotillaError } from '@flotilla/errors';
import type { Caller } from './caller.js';

/** A key to which many callers add 1. If every add counts exactly once, their results are 1, 2, 3, … */
export class Sum {
  readonly key: string;
  readonly #results = new Set<number>();
  #highest = 0;

  constructor(key: string) {
    this.key = key;
  }

  /** Rejects if the result is not higher than all that were known before, or is that of another add. */
  async add(caller: Caller): Promise<void> {
    const before = this.#highest;
    const answer = await caller.send('POST', `/v1/add/${this.key}`, '1');
    if (answer instanceof FlotillaError) return;
    const { value } = JSON.parse(answer.text) as { readonly value: number };
    if (value <= before || this.#results.has(value)) {
      throw new Error(`an add to ${this.key} returned ${value}, as another did or below ${before}: an add was lost`);
    }
    this.#results.add(value);
    this.#highest = Math.max(this.#highest, value);
  }

  /** Compares the value after the last add with the number of adds that succeeded. */
  problems(text: string | undefined): string[] {
    const { size } = this.#results;
    return Number(text ?? 0) === size ? [] : [`${this.key} is ${text} after ${size} successful adds`];
  }
}
