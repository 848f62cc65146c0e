import { aborted } from '@flotilla/errors/internal';
import type { IncomingStream } from '../transport.js';
import { abortText } from './control-lane.js';
import { misuse, operationAborted, protocolViolated, tooManyBytes } from './errors.js';
import type { LaneHost, LaneOutlet } from './lane-host.js';
import * as Piece from './piece-kinds.js';
import { STREAM_HEADER_BYTES_MAX, STREAM_WINDOW_BYTES } from './pieces.js';

/** Credit is returned in steps of this size. What waits for the next step is missing from the window of a far link. */
const CREDIT_BYTES = STREAM_WINDOW_BYTES / 8;

/** The lane that an incoming stream belongs to. */
export interface IncomingStreamOwner {
  readonly host: LaneHost;
  readonly outlet: LaneOutlet;
  /** The stream has ended on both sides. */
  over(stream: MultiplexedIncomingStream): void;
}

interface WaitingRead {
  readonly resolve: (result: IteratorResult<Uint8Array, undefined>) => void;
  readonly reject: (error: Error) => void;
}

/** The receiving end of a stream. Unread data is limited by the window; reading gives the sender new credit. */
export class MultiplexedIncomingStream implements IncomingStream {
  readonly number: number;
  readonly header: Uint8Array;
  readonly #owner: IncomingStreamOwner;
  readonly #chunks: Uint8Array[] = [];
  readonly #reads: WaitingRead[] = [];
  /** Number of bytes that the sender may still send. */
  #window = STREAM_WINDOW_BYTES;
  /** Number of bytes that were read but not yet credited. */
  #consumed = 0;
  /** STREAM_END or STREAM_ABORT was received. */
  #endReceived = false;
  #error: Error | undefined;
  /** STREAM_ANSWER or STREAM_REFUSE was sent, so further data is dropped. */
  #settled = false;
  #answered = false;
  #iterated = false;

  constructor(number: number, header: Uint8Array, owner: IncomingStreamOwner) {
    this.number = number;
    this.header = header;
    this.#owner = owner;
  }

  answer(bytes: Uint8Array): void {
    if (this.#answered) throw misuse('answer was called twice');
    if (bytes.length > STREAM_HEADER_BYTES_MAX) {
      throw tooManyBytes('the answer to a stream', STREAM_HEADER_BYTES_MAX, bytes.length);
    }
    this.#answered = true;
    this.#settle(Piece.STREAM_ANSWER, bytes);
  }

  abort(error: Error): void {
    this.#settle(Piece.STREAM_REFUSE, abortText(error));
    this.fail(operationAborted('the stream', error, 'unknown'));
  }

  #settle(kind: number, bytes: Uint8Array): void {
    if (this.#settled) return;
    this.#settled = true;
    if (this.#error === undefined || kind === Piece.STREAM_REFUSE) {
      this.#owner.outlet.control.push(kind, this.number, bytes);
      this.#owner.outlet.wake();
    }
    if (kind === Piece.STREAM_ANSWER) this.#endReads();
    if (!this.#endReceived) this.#discard();
    this.#checkOver();
  }

  #endReads(): void {
    for (const read of this.#reads.splice(0)) read.resolve({ done: true, value: undefined });
  }

  #checkOver(): void {
    if (this.#settled && this.#endReceived) this.#owner.over(this);
  }

  /** Drops received data. The sender still gets its credit, so that it can finish. */
  #discard(): void {
    for (const chunk of this.#chunks.splice(0)) this.#consume(chunk.length);
  }

  #consume(bytes: number): void {
    this.#consumed += bytes;
    if (this.#consumed < CREDIT_BYTES || this.#endReceived) return;
    this.#window += this.#consumed;
    this.#owner.outlet.control.push(Piece.STREAM_CREDIT, this.number, this.#consumed);
    this.#owner.outlet.wakeSoon();
    this.#consumed = 0;
  }

  [Symbol.asyncIterator](): AsyncIterator<Uint8Array, undefined> {
    if (this.#iterated) throw misuse('a stream can be iterated only once');
    this.#iterated = true;
    return {
      next: () => this.#next(),
      return: () => {
        if (!this.#endReceived && !this.#settled) this.abort(new Error('the receiver stopped reading'));
        return Promise.resolve({ done: true, value: undefined });
      },
    };
  }

  #next(): Promise<IteratorResult<Uint8Array, undefined>> {
    const chunk = this.#chunks.shift();
    if (chunk !== undefined) {
      this.#consume(chunk.length);
      return Promise.resolve({ done: false, value: chunk });
    }
    if (this.#error !== undefined) return Promise.reject(this.#error);
    if (this.#endReceived || this.#settled) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve, reject) => this.#reads.push({ resolve, reject }));
  }

  /** Ends the stream on this side: iterating throws, and unread data is dropped. */
  fail(error: Error): void {
    if (this.#error !== undefined || (this.#endReceived && this.#settled)) return;
    this.#error = error;
    this.#chunks.length = 0;
    for (const read of this.#reads.splice(0)) read.reject(error);
  }

  /** Data arrived. */
  readData(bytes: Uint8Array): void {
    this.#refuseAfterEnd();
    if (bytes.length === 0 || bytes.length > this.#window) {
      throw protocolViolated(
        this.#owner.host.address,
        `${bytes.length} bytes for stream ${this.number}, whose window allows ${this.#window}`,
      );
    }
    this.#window -= bytes.length;
    const read = this.#settled ? undefined : this.#reads.shift();
    if (this.#settled || read !== undefined) {
      this.#consume(bytes.length);
      read?.resolve({ done: false, value: bytes });
    } else {
      this.#chunks.push(bytes);
    }
  }

  /** The sender finished. */
  readEnd(): void {
    this.#refuseAfterEnd();
    this.#endReceived = true;
    this.#endReads();
    this.#checkOver();
  }

  /** The sender aborted the stream, or acknowledges our refusal. */
  readAbort(text: string): void {
    this.#refuseAfterEnd();
    this.#endReceived = true;
    this.fail(aborted(`the sender aborted the stream: ${text}`));
    if (!this.#settled) {
      this.#settled = true;
      this.#owner.outlet.control.push(Piece.STREAM_REFUSE, this.number, new Uint8Array(0));
      this.#owner.outlet.wake();
    }
    this.#checkOver();
  }

  #refuseAfterEnd(): void {
    if (this.#endReceived)
      throw protocolViolated(this.#owner.host.address, `data for stream ${this.number} after its end`);
  }
}
