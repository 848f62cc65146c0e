import type { QuicError } from '../errors.js';
import { isQuicError, streamError } from '../errors.js';
import type { NativeDirection, NativeStream } from '../native/native-session.js';
import { toApplicationCode, toHttp3Code, WT_SESSION_GONE } from './error-code.js';
import type { StreamReader } from './stream-reader.js';

/** A QUIC stream of a session. Its data follows the prefix, and its codes are those of the application. */
export class WebTransportStream implements NativeStream {
  readonly #native: NativeStream;
  readonly #reader: StreamReader;
  readonly #ended: (stream: WebTransportStream) => void;
  /** Whether each direction can still transfer data. */
  #sending: boolean;
  #receiving: boolean;
  /** Why the session has ended, once it has. */
  #gone: QuicError | undefined;
  /** Callbacks that end pending operations. */
  readonly #interrupt = new Set<(error: QuicError) => void>();

  /** @param ended Called once, when both directions have ended */
  constructor(native: NativeStream, reader: StreamReader, ended: (stream: WebTransportStream) => void) {
    this.#native = native;
    this.#reader = reader;
    this.#ended = ended;
    this.#sending = native.direction !== 'incoming';
    this.#receiving = native.direction !== 'outgoing';
  }

  get id(): number {
    return this.#native.id;
  }

  get direction(): NativeDirection {
    return this.#native.direction;
  }

  async write(bytes: Uint8Array, fin: boolean): Promise<void> {
    this.#checkGone();
    try {
      await this.#interruptible(this.#native.write(bytes, fin));
    } catch (error) {
      this.#endHalf('sending');
      throw this.#translated(error);
    }
    if (fin) this.#endHalf('sending');
  }

  async read(): Promise<Uint8Array | undefined> {
    this.#checkGone();
    if (!this.#receiving) return undefined;
    try {
      const bytes = await this.#interruptible(this.#reader.some());
      if (bytes === undefined) this.#endHalf('receiving');
      return bytes;
    } catch (error) {
      this.#endHalf('receiving');
      throw this.#translated(error);
    }
  }

  reset(code: number): void {
    if (!this.#sending) return;
    this.#native.reset(toHttp3Code(code));
    this.#endHalf('sending');
  }

  stop(code: number): void {
    if (!this.#receiving) return;
    this.#native.stop(toHttp3Code(code));
    this.#endHalf('receiving');
  }

  /** The session has ended on this side: fails pending operations and all later ones. */
  end(gone: QuicError): void {
    this.#gone ??= gone;
    for (const interrupt of this.#interrupt) interrupt(this.#gone);
  }

  /** Tells the peer that the session of this stream has ended (draft-ietf-webtrans-http3, section 6). */
  abandon(gone: QuicError): void {
    this.end(gone);
    if (this.#sending) this.#native.reset(WT_SESSION_GONE);
    if (this.#receiving) this.#native.stop(WT_SESSION_GONE);
    this.#sending = false;
    this.#receiving = false;
  }

  #interruptible<T>(work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#interrupt.add(reject);
      work.then(resolve, reject).finally(() => this.#interrupt.delete(reject));
    });
  }

  #checkGone(): void {
    if (this.#gone !== undefined) throw this.#gone;
  }

  #endHalf(side: 'sending' | 'receiving'): void {
    const open = this.#sending || this.#receiving;
    if (side === 'sending') this.#sending = false;
    else this.#receiving = false;
    if (open && !this.#sending && !this.#receiving) this.#ended(this);
  }

  /** Converts HTTP/3 codes to application codes. */
  #translated(error: unknown): unknown {
    if (this.#gone !== undefined) return this.#gone;
    if (!isQuicError(error, 'StreamReset', 'StreamStopped')) return error;
    const code = toApplicationCode(error.streamErrorCode ?? 0);
    return streamError(error.code, error.message, code, error);
  }
}
