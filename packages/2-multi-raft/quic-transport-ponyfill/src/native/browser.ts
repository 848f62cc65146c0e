import { invalidArgument, messageOf, QuicError, streamError } from '../errors.js';
import { withFramingParameter } from '../http3/framing-parameter.js';
import type { PeerAddress } from '../session.js';
import { atMost, untilAborted } from './cancellation.js';
import {
  type NativeClose,
  type NativeDirection,
  type NativeSession,
  type NativeStream,
  nextItem,
} from './native-session.js';

// The part of the browser's WebTransport (W3C) that is used here. Browsers differ in newer parts: `draining`,
// `createWritable`, and the arguments of the error.
interface BrowserBidirectionalStream {
  readonly readable: ReadableStream<Uint8Array>;
  readonly writable: WritableStream<Uint8Array>;
}

interface BrowserTransport {
  readonly ready: Promise<unknown>;
  readonly closed: Promise<{ readonly closeCode?: number; readonly reason?: string } | undefined>;
  readonly draining?: Promise<unknown>;
  readonly datagrams: {
    readonly readable: ReadableStream<Uint8Array>;
    readonly writable?: WritableStream<Uint8Array>;
    createWritable?(): WritableStream<Uint8Array>;
    readonly maxDatagramSize: number;
  };
  readonly incomingBidirectionalStreams: ReadableStream<BrowserBidirectionalStream>;
  readonly incomingUnidirectionalStreams: ReadableStream<ReadableStream<Uint8Array>>;
  createBidirectionalStream(): Promise<BrowserBidirectionalStream>;
  createUnidirectionalStream(): Promise<WritableStream<Uint8Array>>;
  close(info: { readonly closeCode: number; readonly reason: string }): void;
}

interface BrowserError extends Error {
  readonly source?: 'stream' | 'session';
  readonly streamErrorCode?: number | null;
}

interface Browser {
  readonly WebTransport?: new (url: string, options: Readonly<Record<string, unknown>>) => BrowserTransport;
  readonly WebTransportError?: new (...args: readonly unknown[]) => BrowserError;
}

/** Options for {@link connectBrowser}. */
export interface BrowserConnectOptions {
  /** With the scheme https. */
  readonly url: URL;
  /**
   * SHA-256 hashes of accepted leaf certificates. These need no authority that the browser trusts, and are valid for at
   * most 14 days.
   */
  readonly serverCertificateHashes?: readonly Uint8Array[] | undefined;
  /** Whether the listener uses this package, so that frames are expected. */
  readonly framed: boolean;
  /** Aborts the attempt with its reason. */
  readonly signal?: AbortSignal;
}

/**
 * How long a close waits for streams that are being aborted, in ms. Chromium 156 crashes the page if a session is
 * closed while a stream with a pending write is being aborted, which takes some milliseconds.
 */
const ABORTS_MS = 1_000;

/**
 * How long to delay the report of a reset with code 0, in ms. When the other side closes a session, Chromium first
 * resets the streams in this way and reports the end of the session slightly later.
 */
const RESET_MS = 250;

/** Maximum number of unsent datagrams. */
const MAX_UNSENT_DATAGRAMS = 256;

/**
 * Opens a session with the browser's own WebTransport.
 *
 * @throws QuicError `Unsupported` (this browser has none), `InvalidArgument`, `ConnectFailed` (the browser hides the
 * reason), the signal's reason
 */
export async function connectBrowser(options: BrowserConnectOptions): Promise<NativeSession> {
  const { WebTransport } = globalThis as unknown as Browser;
  if (WebTransport === undefined) {
    throw new QuicError(
      'Unsupported',
      'WebTransport is not available: the browser does not support it, or the page is not a secure context',
    );
  }
  options.signal?.throwIfAborted();
  const url = new URL(options.url.href);
  // The constructor refuses a fragment, which has no meaning for a server.
  url.hash = '';
  const href = options.framed ? withFramingParameter(url.href) : url.href;
  const transport = constructed(() => new WebTransport(href, constructorOptions(options.serverCertificateHashes)));
  const session = new BrowserSession(transport, url);
  try {
    await untilAborted(transport.ready, options.signal);
    return session;
  } catch (error) {
    session.close(0, '');
    options.signal?.throwIfAborted();
    throw new QuicError(
      'ConnectFailed',
      `no WebTransport session with ${url.origin} (${messageOf(error)}). The browser hides the reason: nothing is listening there, ` +
        'the certificate is not trusted, its hash differs, it is valid for more than 14 days, or the listener refused the path or the origin of this page',
      { cause: error },
    );
  }
}

function constructorOptions(hashes: readonly Uint8Array[] | undefined): Readonly<Record<string, unknown>> {
  return {
    // Datagrams need HTTP/3; a fallback to an older version would lose them.
    requireUnreliable: true,
    ...(hashes === undefined
      ? {}
      : { serverCertificateHashes: hashes.map((value) => ({ algorithm: 'sha-256', value })) }),
  };
}

function constructed<T>(make: () => T): T {
  try {
    return make();
  } catch (error) {
    throw invalidArgument(`the browser refuses these options: ${messageOf(error)}`, error);
  }
}

class BrowserSession implements NativeSession {
  readonly alpn = 'h3';
  readonly remoteAddress: PeerAddress;
  readonly peerCertificates: readonly Uint8Array[] = [];
  readonly closed: Promise<NativeClose>;
  readonly draining?: Promise<void>;
  readonly #transport: BrowserTransport;
  readonly #bidirectional: ReadableStreamDefaultReader<BrowserBidirectionalStream>;
  readonly #unidirectional: ReadableStreamDefaultReader<ReadableStream<Uint8Array>>;
  readonly #incomingDatagrams: ReadableStreamDefaultReader<Uint8Array>;
  readonly #outgoingDatagrams: WritableStreamDefaultWriter<Uint8Array>;
  readonly #aborts = new Set<Promise<void>>();
  #unsentDatagrams = 0;
  /** Browsers do not reveal ids, so streams are numbered in the order in which they are seen here. */
  #streams = 0;
  #end: NativeClose | undefined;

  constructor(transport: BrowserTransport, url: URL) {
    this.#transport = transport;
    this.remoteAddress = { hostname: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || 443) };
    this.#bidirectional = transport.incomingBidirectionalStreams.getReader();
    this.#unidirectional = transport.incomingUnidirectionalStreams.getReader();
    const { datagrams } = transport;
    this.#incomingDatagrams = datagrams.readable.getReader();
    const writable = datagrams.createWritable === undefined ? datagrams.writable : datagrams.createWritable();
    if (writable === undefined)
      throw new QuicError('Unsupported', "this browser's WebTransport does not support datagrams");
    this.#outgoingDatagrams = writable.getWriter();
    if (transport.draining !== undefined) {
      // Never resolves if the session ends first.
      this.draining = transport.draining.then(
        () => undefined,
        () => new Promise<void>(() => undefined),
      );
    }
    this.closed = transport.closed.then(
      (info) => this.#ended({ by: 'peer', code: info?.closeCode ?? 0, reason: info?.reason ?? '' }),
      (error: unknown) => this.#ended({ by: 'error', code: 0, reason: '', error: lost(error) }),
    );
    // `closed` reports how the session ended.
    for (const { closed } of [
      this.#bidirectional,
      this.#unidirectional,
      this.#incomingDatagrams,
      this.#outgoingDatagrams,
    ]) {
      closed.catch(() => undefined);
    }
    this.#outgoingDatagrams.ready.catch(() => undefined);
  }

  get maxDatagramSize(): number {
    return this.#transport.datagrams.maxDatagramSize;
  }

  async openBidirectional(): Promise<NativeStream> {
    const { readable, writable } = await this.#opened(() => this.#transport.createBidirectionalStream());
    return this.#stream('bidirectional', readable, writable);
  }

  async openUnidirectional(): Promise<NativeStream> {
    const writable = await this.#opened(() => this.#transport.createUnidirectionalStream());
    return this.#stream('outgoing', undefined, writable);
  }

  async acceptBidirectional(): Promise<NativeStream | undefined> {
    const stream = await nextItem(this.#bidirectional);
    return stream === undefined ? undefined : this.#stream('bidirectional', stream.readable, stream.writable);
  }

  async acceptUnidirectional(): Promise<NativeStream | undefined> {
    const readable = await nextItem(this.#unidirectional);
    return readable === undefined ? undefined : this.#stream('incoming', readable, undefined);
  }

  sendDatagram(bytes: Uint8Array): boolean {
    const tooMany = this.#unsentDatagrams >= MAX_UNSENT_DATAGRAMS;
    if (this.#end !== undefined || tooMany || bytes.length > this.maxDatagramSize) return false;
    this.#unsentDatagrams += 1;
    const sent = (): void => {
      this.#unsentDatagrams -= 1;
    };
    this.#outgoingDatagrams.write(bytes).then(sent, sent);
    return true;
  }

  receiveDatagram(): Promise<Uint8Array | undefined> {
    return nextItem(this.#incomingDatagrams);
  }

  /** Does nothing: pages cannot send PING frames. */
  ping(): void {}

  close(code: number, reason: string): void {
    if (this.#end !== undefined) return;
    this.#end = { by: 'local', code, reason };
    const close = (): void => this.#transport.close({ closeCode: code, reason });
    if (this.#aborts.size === 0) close();
    else void atMost(ABORTS_MS, Promise.all(this.#aborts)).then(close);
  }

  #ended(close: NativeClose): NativeClose {
    this.#end ??= close;
    return this.#end;
  }

  #stream(
    direction: NativeDirection,
    readable: ReadableStream<Uint8Array> | undefined,
    writable: WritableStream<Uint8Array> | undefined,
  ): NativeStream {
    this.#streams += 1;
    return new BrowserStream(this.#streams, direction, {
      reader: readable?.getReader(),
      writer: writable?.getWriter(),
      sessionClosed: this.closed,
      aborting: (abort) => {
        this.#aborts.add(abort);
        void abort.then(() => this.#aborts.delete(abort));
      },
    });
  }

  async #opened<T>(open: () => Promise<T>): Promise<T> {
    try {
      return await open();
    } catch (error) {
      throw new QuicError('SessionClosed', `cannot open a stream: ${messageOf(error)}`, { cause: error });
    }
  }
}

/** The parts of a stream. */
interface StreamParts {
  readonly reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  readonly writer: WritableStreamDefaultWriter<Uint8Array> | undefined;
  readonly sessionClosed: Promise<NativeClose>;
  /** Called when an abort starts; the promise resolves when it is finished. */
  aborting(abort: Promise<void>): void;
}

class BrowserStream implements NativeStream {
  readonly id: number;
  readonly direction: NativeDirection;
  readonly #parts: StreamParts;

  constructor(id: number, direction: NativeDirection, parts: StreamParts) {
    this.id = id;
    this.direction = direction;
    const { reader, writer } = parts;
    this.#parts = parts;
    // Reads and writes report failures.
    reader?.closed.catch(() => undefined);
    writer?.closed.catch(() => undefined);
    writer?.ready.catch(() => undefined);
  }

  async write(bytes: Uint8Array, fin: boolean): Promise<void> {
    const { writer } = this.#parts;
    if (writer === undefined) throw streamError('InvalidArgument', 'this side of the stream cannot write');
    try {
      const written = bytes.length === 0 ? Promise.resolve() : writer.write(bytes);
      // The end is sent with the data. As in other implementations, do not wait until the peer has read it.
      if (fin) writer.close().catch(() => undefined);
      await written;
    } catch (error) {
      throw await this.#failure('StreamStopped', error);
    }
  }

  async read(): Promise<Uint8Array | undefined> {
    try {
      const result = await this.#parts.reader?.read();
      return result?.value;
    } catch (error) {
      throw await this.#failure('StreamReset', error);
    }
  }

  async #failure(code: 'StreamReset' | 'StreamStopped', error: unknown): Promise<QuicError> {
    const failure = streamFailure(code, error);
    if (failure.code === 'SessionClosed' || (failure.streamErrorCode ?? 0) !== 0) return failure;
    const close = await atMost(RESET_MS, this.#parts.sessionClosed);
    return close === undefined ? failure : new QuicError('SessionClosed', 'the session has ended', { cause: error });
  }

  reset(code: number): void {
    const abort = this.#parts.writer?.abort(errorWithCode(code)).catch(() => undefined);
    if (abort !== undefined) this.#parts.aborting(abort);
  }

  stop(code: number): void {
    this.#parts.reader?.cancel(errorWithCode(code)).catch(() => undefined);
  }
}

/**
 * A WebTransportError with an application code. The order of its arguments has changed in the specification, and a
 * browser may only support 8-bit codes (Chromium 156). A code that the browser would change is omitted, so that the
 * peer gets 0.
 */
function errorWithCode(code: number): unknown {
  const { WebTransportError } = globalThis as unknown as Browser;
  if (WebTransportError === undefined) return undefined;
  const forms = [['', { source: 'stream', streamErrorCode: code }], [{ message: '', streamErrorCode: code }]];
  return forms.map((form) => new WebTransportError(...form)).find(({ streamErrorCode }) => streamErrorCode === code);
}

function streamFailure(code: 'StreamReset' | 'StreamStopped', error: unknown): QuicError {
  const { source, streamErrorCode } = error as BrowserError;
  if (source !== 'stream') return new QuicError('SessionClosed', messageOf(error), { cause: error });
  return streamError(code, messageOf(error), streamErrorCode ?? undefined, error);
}

function lost(error: unknown): QuicError {
  return new QuicError('ConnectionLost', `the browser lost the session: ${messageOf(error)}`, { cause: error });
}
