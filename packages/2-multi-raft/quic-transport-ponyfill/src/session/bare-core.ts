import type { QuicError } from '../errors.js';
import { asStreamError } from '../errors.js';
import { openUnlessAborted } from '../native/cancellation.js';
import { abortStream, type NativeSession, type NativeStream } from '../native/native-session.js';
import type { CloseInfo } from '../session.js';
import { type Ending, endingOf, errorOf } from './ending.js';
import type { SessionCore } from './session-core.js';
import type { ReceivingHalf, SendingHalf, SessionStream } from './session-stream.js';

/**
 * A session without this package's frames, for peers that support only WebTransport. Ends, aborts and back-pressure
 * depend on the implementations, including their errors.
 */
export class BareCore implements SessionCore {
  readonly native: NativeSession;
  readonly draining: Promise<void>;
  readonly #ended = Promise.withResolvers<Ending>();
  readonly ended: Promise<Ending> = this.#ended.promise;
  readonly gone: Promise<void>;
  #ending: Ending | undefined;
  readonly #pings: ReturnType<typeof setInterval>;

  constructor(native: NativeSession, keepAliveMs: number) {
    this.native = native;
    this.draining = native.draining ?? new Promise(() => undefined);
    this.#pings = setInterval(() => native.ping(), keepAliveMs);
    this.gone = native.closed.then((close) => this.#end(endingOf(close)));
  }

  async start(): Promise<Uint8Array | undefined> {
    this.native.admit?.();
    return this.native.peerCertificates[0];
  }

  async openBidirectional(signal: AbortSignal | undefined): Promise<SessionStream> {
    const native = await this.#open(this.native.openBidirectional(), signal);
    return { sending: new BareSending(native), receiving: new BareReceiving(native) };
  }

  async openUnidirectional(signal: AbortSignal | undefined): Promise<SendingHalf> {
    return new BareSending(await this.#open(this.native.openUnidirectional(), signal));
  }

  async acceptBidirectional(): Promise<SessionStream | undefined> {
    const native = await this.native.acceptBidirectional();
    if (native === undefined) return undefined;
    return { sending: new BareSending(native), receiving: new BareReceiving(native) };
  }

  async acceptUnidirectional(): Promise<ReceivingHalf | undefined> {
    const native = await this.native.acceptUnidirectional();
    return native === undefined ? undefined : new BareReceiving(native);
  }

  receiveDatagram(): Promise<Uint8Array | undefined> {
    return this.native.receiveDatagram();
  }

  drain(): void {
    this.native.drain?.();
  }

  close(info: CloseInfo): void {
    if (this.#ending !== undefined) return;
    this.#end({ type: 'closed', info });
    this.native.close(info.closeCode, info.reason);
  }

  async #open(opening: Promise<NativeStream>, signal: AbortSignal | undefined): Promise<NativeStream> {
    if (this.#ending !== undefined) {
      opening.catch(() => undefined); // it fails for the same reason
      throw errorOf(this.#ending);
    }
    return openUnlessAborted(opening, signal, (stream) => abortStream(stream, 0));
  }

  #end(ending: Ending): void {
    if (this.#ending !== undefined) return;
    this.#ending = ending;
    clearInterval(this.#pings);
    this.#ended.resolve(ending);
  }
}

/** Reports the first failure of a half. */
class Failure {
  readonly #first = Promise.withResolvers<QuicError>();
  readonly first: Promise<QuicError> = this.#first.promise;

  of(error: unknown): QuicError {
    const known = asStreamError(error);
    this.#first.resolve(known);
    return known;
  }
}

class BareSending implements SendingHalf {
  readonly failed: Promise<QuicError>;
  readonly #native: NativeStream;
  readonly #failure = new Failure();
  /** The native stream supports one write at a time. */
  #last: Promise<void> = Promise.resolve();

  constructor(native: NativeStream) {
    this.#native = native;
    this.failed = this.#failure.first;
  }

  write(bytes: Uint8Array): Promise<void> {
    return this.#queue(() => this.#native.write(bytes, false));
  }

  end(): Promise<void> {
    return this.#queue(() => this.#native.write(new Uint8Array(0), true));
  }

  abort(code: number): void {
    this.#native.reset(code);
  }

  #queue(write: () => Promise<void>): Promise<void> {
    const written = this.#last.then(write).catch((error: unknown) => Promise.reject(this.#failure.of(error)));
    this.#last = written.catch(() => undefined); // the writer gets the error
    return written;
  }
}

class BareReceiving implements ReceivingHalf {
  readonly failed: Promise<QuicError>;
  readonly #native: NativeStream;
  readonly #failure = new Failure();

  constructor(native: NativeStream) {
    this.#native = native;
    this.failed = this.#failure.first;
  }

  async read(): Promise<Uint8Array | undefined> {
    try {
      return await this.#native.read();
    } catch (error) {
      throw this.#failure.of(error);
    }
  }

  cancel(code: number): void {
    this.#native.stop(code);
  }
}
