import { QuicError } from '../errors.js';
import { atMost } from '../native/cancellation.js';
import { Mailbox } from '../native/mailbox.js';
import { abortStream, type NativeClose, type NativeSession, type NativeStream } from '../native/native-session.js';
import type { PeerAddress } from '../session.js';
import { type Capsule, CapsuleReader, encodeCloseCapsule, encodeDrainCapsule } from './capsule.js';
import { Http3Error, malformed, WT_BUFFERED_STREAM_REJECTED, WT_SESSION_GONE } from './error-code.js';
import { DATA, encodeFrame, WT_STREAM, WT_UNI_STREAM } from './frame.js';
import { type ByteSource, StreamReader } from './stream-reader.js';
import { concatBytes, encodeVarint } from './varint.js';
import { WebTransportStream } from './web-transport-stream.js';

/** How long the peer has to confirm a close, in ms. */
const CLOSE_CONFIRMATION_MS = 1_000;

/**
 * A close waits until the peer's latest stream has this age, in ms. Chromium 156 can crash a page if the other side
 * closes the session within some milliseconds after the page has opened a stream; 100 ms were not quite enough.
 */
const YOUNG_STREAM_MS = 250;

/**
 * After that, how long the session's streams are left open, in ms. Chromium 156 can crash a page whose streams are
 * reset while it learns that the session has ended.
 */
const ABANDON_MS = 1_000;

/**
 * Maximum number of streams waiting to be accepted: QUIC lets a peer open a new stream for each one that it has ended.
 */
const MAX_UNTAKEN_STREAMS = 4_096;

/** What a session needs from its connection. */
export interface SessionHost {
  readonly native: NativeSession;
  /** Maximum number of unread datagrams of a session. */
  readonly incomingDatagrams: number;
  /** Called once, when the session and its CONNECT stream have ended. */
  ended(session: WebTransportSession): void;
}

/**
 * A WebTransport session over HTTP/3 with the interface of a native session. Streams begin with a prefix, datagrams
 * name their session, and the end is sent as a capsule on the CONNECT stream (draft-ietf-webtrans-http3, sections 4 and
 * 6).
 */
export class WebTransportSession implements NativeSession {
  readonly alpn = 'h3';
  readonly #closed = Promise.withResolvers<NativeClose>();
  readonly #draining = Promise.withResolvers<void>();
  readonly closed: Promise<NativeClose> = this.#closed.promise;
  /** Resolves when the peer asks for the session to end soon, through a capsule or GOAWAY. */
  readonly draining: Promise<void> = this.#draining.promise;
  readonly #host: SessionHost;
  readonly #connect: NativeStream;
  readonly #datagramPrefix: Uint8Array;
  readonly #bidirectional = new Mailbox<NativeStream>();
  readonly #unidirectional = new Mailbox<NativeStream>();
  readonly #datagrams = new Mailbox<Uint8Array>();
  readonly #streams = new Set<WebTransportStream>();
  /** Serialises writes to the CONNECT stream. */
  #connectWrites: Promise<void> = Promise.resolve();
  /** When the peer's latest stream arrived. */
  #lastStream = Number.NEGATIVE_INFINITY;
  #end: NativeClose | undefined;
  /** Whether the peer was asked to end the session; once is enough. */
  #drained = false;
  /** Resolves when the peer's side of the CONNECT stream has ended. */
  readonly #peerEnded = Promise.withResolvers<void>();

  /** @param connect The CONNECT stream, whose id is that of the session. `capsules` are the bytes of its DATA frames */
  constructor(host: SessionHost, connect: NativeStream, capsules: ByteSource) {
    this.#host = host;
    this.#connect = connect;
    this.#datagramPrefix = encodeVarint(connect.id / 4);
    void this.#readCapsules(new CapsuleReader(capsules));
    void host.native.closed.then((close) => this.#finish(close));
  }

  get id(): number {
    return this.#connect.id;
  }

  get remoteAddress(): PeerAddress {
    return this.#host.native.remoteAddress;
  }

  get peerCertificates(): readonly Uint8Array[] {
    return this.#host.native.peerCertificates;
  }

  get maxDatagramSize(): number {
    return Math.max(0, this.#host.native.maxDatagramSize - this.#datagramPrefix.length);
  }

  openBidirectional(): Promise<NativeStream> {
    return this.#open(() => this.#host.native.openBidirectional(), WT_STREAM);
  }

  openUnidirectional(): Promise<NativeStream> {
    return this.#open(() => this.#host.native.openUnidirectional(), WT_UNI_STREAM);
  }

  acceptBidirectional(): Promise<NativeStream | undefined> {
    return this.#bidirectional.take();
  }

  acceptUnidirectional(): Promise<NativeStream | undefined> {
    return this.#unidirectional.take();
  }

  sendDatagram(bytes: Uint8Array): boolean {
    if (this.#end !== undefined || bytes.length > this.maxDatagramSize) return false;
    return this.#host.native.sendDatagram(concatBytes(this.#datagramPrefix, bytes));
  }

  receiveDatagram(): Promise<Uint8Array | undefined> {
    return this.#datagrams.take();
  }

  ping(): void {
    this.#host.native.ping();
  }

  admit(): void {
    this.#host.native.admit?.();
  }

  /** Asks the peer to open no more streams and to end the session soon. */
  drain(): void {
    if (this.#end !== undefined || this.#drained) return;
    this.#drained = true;
    void this.#writeCapsule(encodeDrainCapsule(), false);
  }

  close(code: number, reason: string): void {
    if (this.#end !== undefined) return;
    this.#stop({ by: 'local', code, reason });
    void this.#sendClose(code, reason);
  }

  /** Accepts a stream of the peer for this session; `reader` is positioned after the prefix. */
  takeStream(native: NativeStream, reader: StreamReader): void {
    const stream = new WebTransportStream(native, reader, (ended) => this.#streams.delete(ended));
    if (this.#end !== undefined) {
      stream.abandon(gone());
      return;
    }
    const untaken = native.direction === 'bidirectional' ? this.#bidirectional : this.#unidirectional;
    if (untaken.size >= MAX_UNTAKEN_STREAMS) {
      abortStream(native, WT_BUFFERED_STREAM_REJECTED);
      return;
    }
    this.#lastStream = performance.now();
    this.#streams.add(stream);
    untaken.push(stream);
  }

  /** Accepts a datagram of the peer for this session, without the prefix. */
  takeDatagram(bytes: Uint8Array): void {
    if (this.#datagrams.size >= this.#host.incomingDatagrams) this.#datagrams.shift();
    this.#datagrams.push(bytes);
  }

  /** The peer sent GOAWAY on the connection. */
  takeGoaway(): void {
    this.#draining.resolve();
  }

  async #open(open: () => Promise<NativeStream>, prefix: number): Promise<NativeStream> {
    if (this.#end !== undefined) throw gone();
    const native = await open();
    const stream = new WebTransportStream(native, new StreamReader(native), (ended) => this.#streams.delete(ended));
    // The session may have ended while the stream was waiting to be opened.
    if (this.#ended()) {
      stream.abandon(gone());
      throw gone();
    }
    this.#streams.add(stream);
    await stream.write(concatBytes(encodeVarint(prefix), encodeVarint(this.id)), false);
    return stream;
  }

  #ended(): boolean {
    return this.#end !== undefined;
  }

  async #readCapsules(reader: CapsuleReader): Promise<void> {
    try {
      for (;;) {
        const capsule: Capsule | undefined = await reader.next();
        if (capsule?.type === 'drain') {
          this.#draining.resolve();
          continue;
        }
        // An end without a capsule is a close with code 0 and no reason.
        this.#peerClosed(capsule === undefined ? 0 : capsule.closeCode, capsule === undefined ? '' : capsule.reason);
        // Nothing may follow a close.
        if (capsule !== undefined && (await reader.next()) !== undefined) throw afterClose();
        this.#peerEnded.resolve();
        return;
      }
    } catch (error) {
      this.#connectBroken(error);
      this.#peerEnded.resolve();
    }
  }

  #peerClosed(code: number, reason: string): void {
    if (this.#end !== undefined) return;
    this.#stop({ by: 'peer', code, reason });
    this.#abandonStreams();
    void this.#writeConnect(new Uint8Array(), true).then(() => this.#finished());
  }

  #connectBroken(error: unknown): void {
    this.#connect.reset(error instanceof Http3Error ? error.code : WT_SESSION_GONE);
    this.#connect.stop(WT_SESSION_GONE);
    if (this.#end !== undefined) return;
    const lost = new QuicError('ConnectionLost', 'the peer reset the stream of the session', {
      cause: error,
    });
    this.#stop({ by: 'error', code: 0, reason: '', error: lost });
    this.#abandonStreams();
    this.#finished();
  }

  /**
   * Sends the capsule together with the end of the stream, then gives the peer time to end its side. The session's
   * streams are reset only after that. Otherwise the peer could see them reset, or on some implementations ended,
   * before it learns that the session has ended.
   */
  async #sendClose(code: number, reason: string): Promise<void> {
    const youngMs = this.#lastStream + YOUNG_STREAM_MS - performance.now();
    if (youngMs > 0) await atMost(youngMs, this.#host.native.closed);
    await this.#writeCapsule(encodeCloseCapsule(code, reason), true);
    await atMost(CLOSE_CONFIRMATION_MS, Promise.race([this.#peerEnded.promise, this.#host.native.closed]));
    this.#connect.stop(WT_SESSION_GONE);
    this.#finished();
    this.#abandonStreamsLater();
  }

  /** If this was its only session, the peer now closes the connection, which ends all streams at once. */
  #abandonStreamsLater(): void {
    const timer = setTimeout(() => this.#abandonStreams(), ABANDON_MS);
    void this.#host.native.closed.then(() => clearTimeout(timer));
  }

  #writeCapsule(capsule: Uint8Array, fin: boolean): Promise<void> {
    return this.#writeConnect(encodeFrame(DATA, capsule), fin);
  }

  #writeConnect(bytes: Uint8Array, fin: boolean): Promise<void> {
    // The reader of the CONNECT stream detects that it has failed.
    this.#connectWrites = this.#connectWrites.then(() => this.#connect.write(bytes, fin)).catch(() => undefined);
    return this.#connectWrites;
  }

  /** The connection ended during the session. */
  #finish(close: NativeClose): void {
    this.#stop(close.by === 'peer' ? { ...close, by: 'error', error: endedByConnection(close) } : close);
    this.#abandonStreams();
    this.#finished();
  }

  /** Nothing is sent or received from now on. The first reason stays. */
  #stop(close: NativeClose): void {
    if (this.#end !== undefined) return;
    this.#end = close;
    const error = gone(close);
    for (const stream of this.#streams) stream.end(error);
    for (const mailbox of [this.#bidirectional, this.#unidirectional, this.#datagrams]) mailbox.end();
  }

  #abandonStreams(): void {
    for (const stream of this.#streams) stream.abandon(gone(this.#end));
    this.#streams.clear();
  }

  #finished(): void {
    if (this.#end === undefined) return;
    this.#closed.resolve(this.#end);
    this.#host.ended(this);
  }
}

function gone(close?: NativeClose): QuicError {
  return new QuicError('SessionClosed', 'the session has ended', { cause: close?.error });
}

function afterClose(): Http3Error {
  return malformed('a capsule follows the close of the session');
}

function endedByConnection(close: NativeClose): QuicError {
  const code = `0x${close.code.toString(16)}`;
  return new QuicError(
    'ConnectionLost',
    `the peer closed the HTTP/3 connection with ${code} ${close.reason}`.trimEnd(),
  );
}
