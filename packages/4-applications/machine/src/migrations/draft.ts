import { equals } from '@flotilla/bytes';
import { create } from 'mutative';

/** A state in the hands of user code. */
export interface Draft {
  readonly state: object;
  /** Whether a date or bytes were changed, which also changed them in the original. */
  readonly isChangedInPlace: boolean;
  /** Ends the draft, and returns the changed state. */
  readonly finish: () => object;
  /** Gives the original its dates and bytes back. */
  undo(): void;
}

/** A state that was decoded for one call needs no protection: after a throw it is dropped. */
export function draftOfOwn(state: object): Draft {
  return { state, isChangedInPlace: false, finish: () => state, undo: () => undefined };
}

/**
 * A state that user code may change, while the original stays as it is. The library copies containers on write. It
 * cannot do that for dates and bytes, so their old contents are kept here.
 */
export class CopyOnWrite implements Draft {
  readonly state: object;
  /** The result shares all unchanged parts with the original. */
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

  get isChangedInPlace(): boolean {
    for (const [date, time] of this.#dates) if (!Object.is(date.getTime(), time)) return true;
    for (const [view, bytes] of this.#bytes) if (!equals(view, bytes)) return true;
    return false;
  }

  undo(): void {
    for (const [date, time] of this.#dates) date.setTime(time);
    for (const [view, bytes] of this.#bytes) view.set(bytes);
  }
}
