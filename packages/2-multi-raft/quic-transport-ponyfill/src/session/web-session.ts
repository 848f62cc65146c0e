import { isQuicError, messageOf, QuicError } from '../errors.js';
import { untilAborted, whenAborted } from '../native/cancellation.js';
import type {
  BidirectionalStream,
  CloseInfo,
  CreateStreamOptions,
  PeerAddress,
  PeerCertificate,
  QuicSession,
  SessionRequest,
} from '../session.js';
import { closeInfo, type Ending, errorOf } from './ending.js';
import type { SessionCore } from './session-core.js';
import { WebDatagrams } from './web-datagrams.js';
import { webBidirectional, webReadable, webWritable } from './web-streams.js';

/** Options for `WebSession`. */
export interface WebSessionOptions {
  readonly mode: 'quic' | 'webtransport';
  readonly protocol: string;
  readonly request: SessionRequest | undefined;
  readonly incomingDatagrams: number;
  /** Aborts the attempt; later closes the session. */
  readonly signal: AbortSignal | undefined;
  /** Reads the peer's certificate (DER). @throws QuicError `PeerUnproven` */
  readonly readCertificate: ((der: Uint8Array) => Promise<PeerCertificate>) | undefined;
}

/** Opens the connection and exchanges hellos. @returns the core and the peer's leaf certificate (DER) */
export type Establish = (
  signal: AbortSignal,
) => Promise<{ readonly core: SessionCore; readonly certificate: Uint8Array | undefined }>;

/** Implements the W3C WebTransport interface with a session core. */
export class WebSession implements QuicSession {
  readonly ready: Promise<void>;
  readonly closed: Promise<CloseInfo>;
  readonly #draining = Promise.withResolvers<void>();
  readonly draining: Promise<void> = this.#draining.promise;
  readonly datagrams: WebDatagrams;
  readonly incomingBidirectionalStreams: ReadableStream<BidirectionalStream>;
  readonly incomingUnidirectionalStreams: ReadableStream<ReadableStream<Uint8Array>>;
  readonly mode: 'quic' | 'webtransport';
  readonly protocol: string;
  readonly request: SessionRequest | undefined;
  /** Aborts the connection attempt. */
  readonly #attempt = new AbortController();
  #core: SessionCore | undefined;
  #peerCertificate: PeerCertificate | undefined;
  readonly #ended = Promise.withResolvers<Ending>();
  #ending: Ending | undefined;
  readonly #unlisten: () => void;

  constructor(establish: Establish, options: WebSessionOptions) {
    this.mode = options.mode;
    this.protocol = options.protocol;
    this.request = options.request;
    this.datagrams = new WebDatagrams(() => this.#core, options.incomingDatagrams);
    this.closed = this.#ended.promise.then((ending) =>
      ending.type === 'closed' ? ending.info : Promise.reject(ending.error),
    );
    this.#unlisten = whenAborted(options.signal, ({ reason }) => {
      if (this.#core === undefined) this.#attempt.abort(reason);
      else this.close({ reason: 'aborted' });
    });
    this.ready = this.#establish(establish, options);
    // As specified, unhandled rejections of both are not reported.
    this.ready.catch(() => undefined);
    this.closed.catch(() => undefined);
    this.incomingBidirectionalStreams = this.#incoming(async (core) => {
      const stream = await core.acceptBidirectional();
      return stream === undefined ? undefined : webBidirectional(stream);
    });
    this.incomingUnidirectionalStreams = this.#incoming(async (core) => {
      const half = await core.acceptUnidirectional();
      return half === undefined ? undefined : webReadable(half);
    });
  }

  get remoteAddress(): PeerAddress | undefined {
    return this.#core?.native.remoteAddress;
  }

  get peerCertificate(): PeerCertificate | undefined {
    return this.#peerCertificate;
  }

  async createBidirectionalStream(options: CreateStreamOptions = {}): Promise<BidirectionalStream> {
    const core = await this.#opened(options.signal);
    return webBidirectional(await core.openBidirectional(options.signal));
  }

  async createUnidirectionalStream(options: CreateStreamOptions = {}): Promise<WritableStream<Uint8Array>> {
    const core = await this.#opened(options.signal);
    return webWritable(await core.openUnidirectional(options.signal));
  }

  close(info: Partial<CloseInfo> = {}): void {
    const whole = closeInfo(info);
    if (this.#ending !== undefined) return;
    const core = this.#core;
    if (core === undefined) {
      this.#attempt.abort(new QuicError('SessionClosed', 'the session was closed before it was ready'));
      return;
    }
    core.close(whole);
    this.#end({ type: 'closed', info: whole });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
    await this.ready.catch(() => undefined); // a failed attempt has nothing to close
    await this.#core?.gone;
  }

  /** Asks the peer to open no more streams. */
  drain(): void {
    this.#core?.drain();
  }

  async #establish(establish: Establish, options: WebSessionOptions): Promise<void> {
    try {
      const { core, certificate } = await establish(this.#attempt.signal);
      if (certificate !== undefined && options.readCertificate !== undefined) {
        try {
          this.#peerCertificate = await options.readCertificate(certificate);
        } catch (error) {
          core.close({ closeCode: 0, reason: error instanceof Error ? error.message : '' });
          throw error;
        }
      }
      if (this.#attempt.signal.aborted) {
        core.close({ closeCode: 0, reason: '' });
        throw this.#attempt.signal.reason;
      }
      this.#core = core;
      void core.draining.then(this.#draining.resolve);
      void core.ended.then((ending) => this.#end(ending));
      void this.datagrams.receive(core);
    } catch (error) {
      const known = isQuicError(error)
        ? error
        : new QuicError('ConnectFailed', `not connected: ${messageOf(error)}`, { cause: error });
      this.#end({ type: 'failed', error: known });
      throw error;
    }
  }

  async #opened(signal: AbortSignal | undefined): Promise<SessionCore> {
    signal?.throwIfAborted();
    if (this.#ending !== undefined) throw errorOf(this.#ending);
    if (this.#core === undefined) await untilAborted(this.ready, signal);
    if (this.#ending !== undefined) throw errorOf(this.#ending);
    if (this.#core === undefined) throw new QuicError('SessionClosed', 'the session was never ready');
    return this.#core;
  }

  #incoming<T>(accept: (core: SessionCore) => Promise<T | undefined>): ReadableStream<T> {
    return new ReadableStream<T>(
      {
        start: (controller) => {
          void this.#ended.promise.then((ending) => {
            if (ending.type === 'failed') controller.error(ending.error);
          });
        },
        pull: async (controller) => {
          await this.ready;
          const core = this.#core;
          const item = core === undefined ? undefined : await accept(core);
          if (item !== undefined) {
            controller.enqueue(item);
            return;
          }
          const ending = await this.#ended.promise;
          if (ending.type === 'closed') controller.close();
        },
      },
      { highWaterMark: 0 },
    );
  }

  #end(ending: Ending): void {
    if (this.#ending !== undefined) return;
    this.#ending = ending;
    this.#unlisten();
    this.datagrams.end(errorOf(ending), ending.type === 'failed');
    this.#ended.resolve(ending);
  }
}
