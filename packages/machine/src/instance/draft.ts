import { equals } from '@flotilla/bytes';
import { create } from 'mutative';

/**
 * A state that user code may change, while the original stays as it is. The library copies containers on write. It
 * cannot do that for dates and bytes, so their old contents are kept here.
 */
export class Draft {
  readonly state: object;
  /** Ends the draft, and returns the changed state. It shares all unchanged parts with the original. */
  readonly finish: () => object;
  readonly #dates = new Map<Date, number>();
  readonly #bytes = new Map<Uint8Array, Uint8Array>();

  constructor(original: object) {
    [this.state, this.finish] = create(original, { mark: (value: unknown) => this.#remember(value) });
  }

  #remember(value: unknown): undefined {
    if (value instanceof Date && !this.#dates.has(value)) this.#dates.set(value, value.getTime());
    else if (value instanceof Uint8Array && !this.#bytes.has(value)) this.#bytes.set(value, new Uint8Array(value));
  }

  /** Whether a date or bytes were changed, which also changed them in the original. */
  get isChangedInPlace(): boolean {
    for (const [date, time] of this.#dates) if (!Object.is(date.getTime(), time)) return true;
    for (const [view, bytes] of this.#bytes) if (!equals(view, bytes)) return true;
    return false;
  }

  /** Gives the original its dates and bytes back. */
  undo(): void {
    for (const [date, time] of this.#dates) date.setTime(time);
    for (const [view, bytes] of this.#bytes) view.set(bytes);
  }
}
