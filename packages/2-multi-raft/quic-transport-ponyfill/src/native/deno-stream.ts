import { streamError } from '../errors.js';
import { denoStreamError } from './deno-failure.js';
import type { NativeDirection, NativeStream } from './native-session.js';

/** A stream that this side writes, in Deno's form. */
export interface DenoSendStream extends WritableStream<Uint8Array> {
  readonly id: bigint;
}

/** A stream that this side reads, in Deno's form. */
export interface DenoReceiveStream extends ReadableStream<Uint8Array> {
  readonly id: bigint;
}

export interface DenoBidirectionalStream {
  readonly readable: DenoReceiveStream;
  readonly writable: DenoSendStream;
}

/** A stream of Deno's own QUIC. */
export class DenoStream implements NativeStream {
  readonly id: number;
  readonly direction: NativeDirection;
  readonly #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  readonly #writer: WritableStreamDefaultWriter<Uint8Array> | undefined;
  /** Keeps both streams referenced, which their reader and writer do not. */
  readonly #readable: DenoReceiveStream | undefined;
  readonly #writable: DenoSendStream | undefined;
  readonly #onOver: () => void;
  #readOver: boolean;
  #writeOver: boolean;

  constructor(readable: DenoReceiveStream | undefined, writable: DenoSendStream | undefined, onOver: () => void) {
    this.#readable = readable;
    this.#writable = writable;
    this.#reader = readable?.getReader();
    this.#writer = writable?.getWriter();
    // Reads and writes report failures.
    this.#reader?.closed.catch(() => undefined);
    this.#writer?.closed.catch(() => undefined);
    this.#onOver = onOver;
    this.#readOver = readable === undefined;
    this.#writeOver = writable === undefined;
    this.id = Number(this.#readable?.id ?? this.#writable?.id ?? 0);
    this.direction = writable === undefined ? 'incoming' : readable === undefined ? 'outgoing' : 'bidirectional';
  }

  async write(bytes: Uint8Array, fin: boolean): Promise<void> {
    const writer = this.#writer;
    if (writer === undefined || this.#writeOver) {
      throw streamError('SessionClosed', 'this side of the stream has ended');
    }
    try {
      if (bytes.length > 0) await writer.write(bytes);
      if (fin) await writer.close();
    } catch (error) {
      this.#endWrites();
      throw denoStreamError(error);
    }
    if (fin) this.#endWrites();
  }

  async read(): Promise<Uint8Array | undefined> {
    if (this.#reader === undefined) return undefined;
    try {
      const { done, value } = await this.#reader.read();
      if (!done) return value;
      this.#endReads();
      return undefined;
    } catch (error) {
      this.#endReads();
      throw denoStreamError(error);
    }
  }

  /** Deno sends a FIN without a code, so protocols above must frame their data. */
  reset(): void {
    if (this.#writeOver) return;
    this.#writer?.abort().catch(() => undefined); // it may have ended meanwhile
    this.#endWrites();
  }

  /** Deno sends code 0. */
  stop(): void {
    if (this.#readOver) return;
    this.#reader?.cancel().catch(() => undefined); // it may have ended meanwhile
    this.#endReads();
  }

  #endReads(): void {
    this.#readOver = true;
    if (this.#writeOver) this.#onOver();
  }

  #endWrites(): void {
    this.#writeOver = true;
    if (this.#readOver) this.#onOver();
  }
}
