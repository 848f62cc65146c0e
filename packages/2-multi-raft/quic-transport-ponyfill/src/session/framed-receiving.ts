import type { QuicError } from '../errors.js';
import { asStreamError, isQuicError, streamError } from '../errors.js';
import type { StreamFrameReader } from '../framing/stream-frames.js';
import type { NativeStream } from '../native/native-session.js';
import type { ReceiveWindow } from './receive-window.js';
import type { ReceivingHalf } from './session-stream.js';
import { UnreadBytes } from './unread-bytes.js';

/** What a receiving half needs from its session. */
export interface ReceivingLink {
  /** Something arrived from the peer. */
  heard(): void;
  /** Tells the peer the total number of bytes that it may send on this stream. */
  credit(limit: number): void;
  /** Tells the peer to stop sending. */
  stop(code: number): void;
  /** The peer violated the protocol. */
  violated(error: QuicError): void;
  /** The native stream has ended in this direction, and the stream no longer counts towards its opener's limit. */
  done(): void;
}

/**
 * Receives a framed stream. It reads the native stream continuously, because implementations differ in what a pause
 * does. Credit, which is granted as data is read, limits what the peer may send.
 */
export class FramedReceiving implements ReceivingHalf {
  readonly #failed = Promise.withResolvers<QuicError>();
  readonly failed: Promise<QuicError> = this.#failed.promise;
  readonly #native: NativeStream;
  readonly #frames: StreamFrameReader;
  readonly #window: ReceiveWindow;
  readonly #link: ReceivingLink;
  readonly #opener: 'own' | 'peer';
  readonly #unread = new UnreadBytes();
  #cancelled = false;
  /** END or ABORT arrived, or the session ended. */
  #ended = false;
  #nativeOver = false;
  #taken = false;
  #done = false;

  /**
   * @param frames - Contains the data that has already arrived
   * @param opener - A stream of the peer counts towards its limit until it was accepted and has no unread data.
   * Otherwise ended streams would make room for more without limit
   */
  constructor(
    native: NativeStream,
    frames: StreamFrameReader,
    window: ReceiveWindow,
    opener: 'own' | 'peer',
    link: ReceivingLink,
  ) {
    this.#native = native;
    this.#frames = frames;
    this.#window = window;
    this.#opener = opener;
    this.#link = link;
  }

  /** Reads everything until the native stream ends. Never rejects. */
  async receive(): Promise<void> {
    try {
      for (;;) {
        this.#takeFrames();
        const bytes = await this.#native.read();
        if (bytes === undefined) break;
        this.#link.heard();
        this.#frames.add(bytes);
      }
      if (!this.#ended) this.#fail(streamError('StreamReset', 'the stream was interrupted', 0));
    } catch (error) {
      if (isQuicError(error, 'ProtocolViolation')) this.#link.violated(error);
      this.#fail(asStreamError(error));
    }
    this.#nativeOver = true;
    this.#maybeDone();
  }

  /** The stream was accepted and will be read, cancelled or dropped. */
  taken(): void {
    this.#taken = true;
    this.#maybeDone();
  }

  async read(): Promise<Uint8Array | undefined> {
    const bytes = await this.#unread.take();
    if (bytes === undefined) return undefined;
    const limit = this.#window.read(bytes.length);
    if (limit !== undefined) this.#link.credit(limit);
    this.#maybeDone();
    return bytes;
  }

  cancel(code: number): void {
    if (this.#cancelled) return;
    this.#cancelled = true;
    this.#unread.drop();
    this.#window.close();
    if (!this.#ended) this.#link.stop(code);
    this.#maybeDone();
  }

  /** The session has ended. */
  lost(error: QuicError): void {
    this.#fail(error);
  }

  #takeFrames(): void {
    for (let frame = this.#frames.next(); frame !== undefined; frame = this.#frames.next()) {
      switch (frame.type) {
        case 'data':
          this.#take(frame.bytes);
          break;
        case 'end':
          this.#ended = true;
          this.#unread.end();
          this.#window.end();
          break;
        case 'abort':
          this.#fail(streamError('StreamReset', `the peer has aborted the stream with code ${frame.code}`, frame.code));
          break;
      }
    }
  }

  #take(bytes: Uint8Array): void {
    this.#window.received(bytes.length);
    if (!this.#cancelled) this.#unread.push(bytes);
  }

  #fail(error: QuicError): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#unread.fail(error);
    this.#window.close();
    if (!this.#cancelled) this.#failed.resolve(error);
  }

  #maybeDone(): void {
    if (this.#done || !this.#nativeOver) return;
    if (this.#opener === 'peer' && !(this.#taken && this.#unread.isEmpty)) return;
    this.#done = true;
    this.#window.close();
    this.#link.done();
  }
}
