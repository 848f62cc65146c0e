import { overloaded, timedOut, withOutcome } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';

/** A larger response travels in pieces. This is the default limit of a transport's reply, in bytes. */
export const WHOLE_BYTES_MAX: number = 8 * 1_048_576;
const PIECE_BYTES = 1_048_576;
/** The responses that one node holds for all its peers, in bytes. */
const HELD_BYTES_MAX = 512 * 1_048_576;
/** A response is dropped if its next piece is not fetched within this time (ms). */
const HOLD_MS = 10_000;

/** The responses that are too large for one reply, until their askers have fetched them piece by piece. */
export class HeldResponses {
  readonly #runtime: Runtime;
  readonly #held = new Map<number, { readonly rest: Uint8Array; readonly drop: () => void }>();
  #bytes = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Returns its id. It is random, so that no id from before a restart names it. */
  hold(response: Uint8Array): number {
    if (this.#bytes + response.length > HELD_BYTES_MAX)
      throw withOutcome(overloaded('bytes of large answers', HELD_BYTES_MAX), 'unknown');
    const id = Math.floor(this.#runtime.random() * 2 ** 52);
    this.#keep(id, response);
    return id;
  }

  /** The next piece of a response. @throws Timeout if that was dropped */
  next(id: number): Uint8Array {
    const held = this.#held.get(id);
    if (held === undefined) throw timedOut('fetching a large answer', HOLD_MS);
    held.drop();
    if (held.rest.length > PIECE_BYTES) this.#keep(id, held.rest.subarray(PIECE_BYTES));
    return held.rest.subarray(0, PIECE_BYTES);
  }

  #keep(id: number, rest: Uint8Array): void {
    const { byteLength } = rest.buffer;
    const drop = (): void => {
      timer.cancel();
      this.#held.delete(id);
      this.#bytes -= byteLength;
    };
    const timer = this.#runtime.setTimer(HOLD_MS, drop);
    this.#held.set(id, { rest, drop });
    this.#bytes += byteLength;
  }
}
