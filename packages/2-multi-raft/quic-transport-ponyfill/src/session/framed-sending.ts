import type { QuicError } from '../errors.js';
import { asStreamError, streamError } from '../errors.js';
import { abortFrame, dataHeader, endFrame, MAX_DATA_FRAME } from '../framing/stream-frames.js';
import { concatBytes } from '../http3/varint.js';
import type { NativeStream } from '../native/native-session.js';
import type { SendingHalf } from './session-stream.js';

/** Writes up to this length are copied and collected, so that many small ones are sent together. */
const COPIED_BYTES = 16 * 1024;
/** Maximum size of collected bytes before writes wait. */
const WAITING_BYTES = 64 * 1024;
/** A frame with its header stays within the maximum frame length, and within what implementations accept at once. */
const FRAME_BYTES: number = MAX_DATA_FRAME - 64;

interface Waiter {
  /** Resolves when this total number of bytes was passed on. */
  readonly at: number;
  readonly resolve: () => void;
  readonly reject: (error: QuicError) => void;
}

/**
 * Sends a framed stream. There is one pending write on the native stream, and never more data than the reader's credit
 * allows. The end is written together with the FIN, because a bare FIN can be lost permanently
 * (docs/internals/quic.md).
 */
export class FramedSending implements SendingHalf {
  readonly #failed = Promise.withResolvers<QuicError>();
  readonly failed: Promise<QuicError> = this.#failed.promise;
  readonly #native: NativeStream;
  readonly #onDone: () => void;
  /** Sent before the first frame: the stream's number, if this side opened the stream. */
  #prefix: Uint8Array;
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  /** Number of DATA bytes passed to the native stream. */
  #sent = 0;
  /** Total number of DATA bytes that the reader allows. */
  #limit: number;
  #state: 'open' | 'ending' | 'aborting' | 'done' = 'open';
  #abortCode = 0;
  #error: QuicError | undefined;
  #flushing = false;
  #waiters: Waiter[] = [];
  #finished: { readonly resolve: () => void; readonly reject: (error: QuicError) => void }[] = [];

  constructor(native: NativeStream, prefix: Uint8Array, limit: number, onDone: () => void) {
    this.#native = native;
    this.#prefix = prefix;
    this.#limit = limit;
    this.#onDone = onDone;
  }

  write(bytes: Uint8Array): Promise<void> {
    if (this.#error !== undefined) return Promise.reject(this.#error);
    if (this.#state !== 'open') return Promise.reject(ended());
    if (bytes.length === 0) return Promise.resolve();
    const copied = bytes.length <= COPIED_BYTES;
    this.#pending.push(copied ? new Uint8Array(bytes) : bytes);
    this.#pendingBytes += bytes.length;
    this.#flush();
    const total = this.#sent + this.#pendingBytes;
    const at = copied ? total - WAITING_BYTES : total;
    if (this.#sent >= at) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#waiters.push({ at, resolve, reject });
    });
  }

  end(): Promise<void> {
    if (this.#error !== undefined) return Promise.reject(this.#error);
    if (this.#state === 'done') return Promise.resolve();
    const finished = new Promise<void>((resolve, reject) => {
      this.#finished.push({ resolve, reject });
    });
    if (this.#state === 'open') this.#state = 'ending';
    this.#flush();
    return finished;
  }

  abort(code: number): void {
    if (this.#state === 'done' || this.#state === 'aborting') return;
    this.#abortWith(code, streamError('SessionClosed', 'this side has aborted the stream'));
  }

  /** The reader wants no more data. */
  stopped(code: number): void {
    if (this.#state === 'done' || this.#state === 'aborting') return;
    const error = streamError('StreamStopped', `the peer has cancelled the stream with code ${code}`, code);
    this.#abortWith(code, error);
  }

  /** The reader allows this total number of bytes. */
  credit(limit: number): void {
    if (limit <= this.#limit) return;
    this.#limit = limit;
    this.#flush();
  }

  /** The session has ended. */
  lost(error: QuicError): void {
    if (this.#state === 'done') return;
    this.#fail(error);
    this.#over();
  }

  #abortWith(code: number, error: QuicError): void {
    this.#state = 'aborting';
    this.#abortCode = code;
    this.#pending = [];
    this.#pendingBytes = 0;
    this.#fail(error);
    this.#flush();
  }

  #fail(error: QuicError): void {
    this.#error ??= error;
    this.#failed.resolve(this.#error);
    for (const waiter of this.#waiters) waiter.reject(this.#error);
    this.#waiters = [];
    for (const waiting of this.#finished) waiting.reject(this.#error);
    this.#finished = [];
  }

  #flush(): void {
    if (this.#flushing || this.#state === 'done') return;
    this.#flushing = true;
    this.#send().catch((error: unknown) => this.lost(asStreamError(error)));
  }

  async #send(): Promise<void> {
    try {
      for (;;) {
        const piece = this.#next();
        if (piece === undefined) return;
        this.#release();
        await this.#native.write(piece.bytes, piece.fin);
        if (this.#state === 'done') return;
        if (piece.fin) {
          this.#over();
          return;
        }
      }
    } finally {
      this.#flushing = false;
    }
  }

  /** The next data to send, if any. */
  #next(): { readonly bytes: Uint8Array; readonly fin: boolean } | undefined {
    if (this.#state === 'aborting') return { bytes: this.#prefixed([abortFrame(this.#abortCode)]), fin: true };
    const length = Math.min(this.#pendingBytes, this.#limit - this.#sent, FRAME_BYTES);
    const parts = length > 0 ? [dataHeader(length), ...this.#takePending(length)] : [];
    const fin = this.#state === 'ending' && this.#pendingBytes === 0;
    if (fin) parts.push(endFrame());
    return parts.length === 0 ? undefined : { bytes: this.#prefixed(parts), fin };
  }

  #prefixed(parts: readonly Uint8Array[]): Uint8Array {
    const bytes = concatBytes(this.#prefix, ...parts);
    this.#prefix = new Uint8Array(0);
    return bytes;
  }

  #takePending(length: number): readonly Uint8Array[] {
    const taken: Uint8Array[] = [];
    let left = length;
    let whole = 0;
    for (const chunk of this.#pending) {
      if (chunk.length > left) break;
      taken.push(chunk);
      left -= chunk.length;
      whole++;
    }
    this.#pending.splice(0, whole);
    const [first] = this.#pending;
    if (left > 0 && first !== undefined) {
      taken.push(first.subarray(0, left));
      this.#pending[0] = first.subarray(left);
    }
    this.#pendingBytes -= length;
    this.#sent += length;
    return taken;
  }

  #release(): void {
    if (this.#waiters.length === 0) return;
    const ready = this.#waiters.filter((waiter) => waiter.at <= this.#sent);
    this.#waiters = this.#waiters.filter((waiter) => waiter.at > this.#sent);
    for (const waiter of ready) waiter.resolve();
  }

  #over(): void {
    this.#state = 'done';
    for (const waiting of this.#finished) waiting.resolve();
    this.#finished = [];
    this.#onDone();
  }
}

function ended(): QuicError {
  return streamError('SessionClosed', 'this side has ended the stream');
}
