import { QuicError } from '../errors.js';
import { reasonOf } from '../native/cancellation.js';

/** The streams of one direction: how many this side may open, and how many the peer has open here. */
export class StreamLedger {
  /** Total number of streams that this side has opened, and may open. */
  #opened = 0;
  #allowed = 0;
  /** Streams of the peer: currently open, maximum at once, and total allowed. */
  readonly #live = new Set<number>();
  #concurrentMax = 0;
  #granted = 0;
  #waiting: { readonly resolve: (number: number) => void; readonly reject: (error: Error) => void }[] = [];

  /** The initial limit for the peer. */
  grantFirst(concurrentMax: number): void {
    this.#concurrentMax = concurrentMax;
    this.#granted = concurrentMax;
  }

  /** The peer allows this total number of streams. */
  allow(total: number): void {
    this.#allowed = Math.max(this.#allowed, total);
    while (this.#opened < this.#allowed) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      next.resolve(++this.#opened);
    }
  }

  /** The number of a new stream, once it is allowed. @throws the signal's reason */
  open(signal: AbortSignal | undefined): Promise<number> {
    signal?.throwIfAborted();
    if (this.#opened < this.#allowed) return Promise.resolve(++this.#opened);
    return new Promise((resolve, reject) => {
      const settled = (): void => signal?.removeEventListener('abort', abort);
      const waiter = {
        resolve: (number: number): void => {
          settled();
          resolve(number);
        },
        reject: (error: Error): void => {
          settled();
          reject(error);
        },
      };
      const abort = (): void => {
        this.#waiting = this.#waiting.filter((waiting) => waiting !== waiter);
        if (signal !== undefined) reject(reasonOf(signal));
      };
      this.#waiting.push(waiter);
      signal?.addEventListener('abort', abort, { once: true });
    });
  }

  /** The peer opened a stream. @throws QuicError `ProtocolViolation` if that exceeds the limit */
  arrived(number: number): void {
    if (number > this.#granted || this.#live.size >= this.#concurrentMax || this.#live.has(number)) {
      throw new QuicError(
        'ProtocolViolation',
        `the peer opened stream ${number}, but may have only ${this.#concurrentMax} open streams`,
      );
    }
    this.#live.add(number);
  }

  /** A stream of the peer has ended. @returns the new total limit for the peer */
  over(number: number): number {
    if (this.#live.delete(number)) this.#granted++;
    return this.#granted;
  }

  /** The session has ended. */
  end(error: Error): void {
    for (const waiter of this.#waiting) waiter.reject(error);
    this.#waiting = [];
  }
}
