import { QuicError, streamError } from '../errors.js';
import type { PeerAddress } from '../session.js';
import { type LibraryConnection, LibraryStream } from './library-stream.js';
import { Mailbox } from './mailbox.js';
import type { NativeClose, NativeSession, NativeStream } from './native-session.js';
import { tlsFailure } from './tls-failure.js';

/** An event from the library's worker thread, with the fields used here. */
export interface LibraryEvent {
  readonly eventType: number;
  readonly connHandle: number;
  readonly streamId: number;
  readonly data?: Uint8Array;
  readonly fin?: boolean;
  readonly meta?: { readonly errorCode?: number; readonly errorReason?: string; readonly remoteAddr?: string };
}

/** The library's event types that are used here. */
export const LIBRARY_EVENT = {
  newSession: 1,
  newStream: 2,
  data: 4,
  finished: 5,
  reset: 6,
  sessionClose: 7,
  drain: 8,
  error: 10,
  handshakeComplete: 11,
  datagram: 14,
  streamBlocked: 16,
  writeReady: 18,
} as const;

/** Options for `LibrarySession`. */
export interface LibrarySessionInfo {
  readonly side: 'client' | 'server';
  readonly alpn: string;
  readonly remoteAddress: PeerAddress;
  readonly peerCertificates: readonly Uint8Array[];
}

/**
 * Fits into the smallest packets that QUIC allows (1,200 bytes, RFC 9000 section 14): header 1 + connection id 20 +
 * packet number 4, tag 16, frame type and length 3. The library does not report the actual maximum.
 */
const MAX_DATAGRAM_BYTES = 1156;
/**
 * Maximum size of unread data on all streams, in bytes, including ended streams that were not accepted yet. The library
 * reads everything that arrives, so this is the only limit on a connection's memory.
 */
const MAX_UNREAD_BYTES = 64 * 1024 * 1024;
/**
 * The same before a client's hello or session request has arrived. Until that is answered, it has no reason to send
 * anything else.
 */
const MAX_UNREAD_BYTES_UNPROVEN = 1024 * 1024;
/**
 * Maximum number of streams waiting to be accepted: QUIC lets a peer open a new stream for each one that it has ended.
 */
const MAX_UNTAKEN_STREAMS = 16_384;
/**
 * The close code for a peer that sends too much: that of HTTP/3 (RFC 9114 section 8.1), otherwise any code except that
 * of a graceful close.
 */
const EXCESSIVE_LOAD = { h3: 0x107, other: 1 } as const;
/** Maximum number of unread datagrams. */
const MAX_DATAGRAMS = 1024;
/**
 * Assumed limit if the library does not report how many streams the peer allows. It is lower than in any
 * implementation. Chromium allows 100, and more only after 50 of them have ended, so that even 50 at once would be too
 * many.
 */
const ASSUMED_STREAMS = { h3: 32, other: 4096 } as const;
/**
 * Interval between attempts to open a stream that the peer does not allow yet, in ms; the library has no event for
 * that.
 */
const REOPEN_MS = 20;

/** One connection of @currentspace/http3: converts its events to an interface with promises. */
export class LibrarySession implements NativeSession {
  readonly alpn: string;
  /** A listener behind a relay corrects it before it delivers the session. */
  remoteAddress: PeerAddress;
  readonly peerCertificates: readonly Uint8Array[];
  readonly #closed = Promise.withResolvers<NativeClose>();
  readonly closed: Promise<NativeClose> = this.#closed.promise;
  readonly maxDatagramSize: number = MAX_DATAGRAM_BYTES;
  readonly #connection: LibraryConnection;
  readonly #streams = new Map<number, LibraryStream>();
  readonly #bidirectional = new Mailbox<NativeStream>();
  readonly #unidirectional = new Mailbox<NativeStream>();
  readonly #datagrams = new Mailbox<Uint8Array>();
  /** Callbacks waiting for permission to open a stream. */
  readonly #paused = new Set<() => void>();
  #unreadBytes = 0;
  #unreadBytesMax: number;
  /** The next id when ids are counted here (RFC 9000 section 2.1). */
  #nextBidirectional = 1;
  #nextUnidirectional: number;
  readonly #assumed: { readonly limit: number; bidirectional: number; unidirectional: number };
  readonly #ownBit: 0 | 1;
  #end: NativeClose | undefined;

  constructor(connection: LibraryConnection, info: LibrarySessionInfo) {
    this.#connection = connection;
    this.alpn = info.alpn;
    this.remoteAddress = info.remoteAddress;
    this.peerCertificates = info.peerCertificates;
    this.#unreadBytesMax = info.side === 'client' ? MAX_UNREAD_BYTES : MAX_UNREAD_BYTES_UNPROVEN;
    this.#ownBit = info.side === 'client' ? 0 : 1;
    this.#nextUnidirectional = info.side === 'client' ? 2 : 3;
    const limit = info.alpn === 'h3' ? ASSUMED_STREAMS.h3 : ASSUMED_STREAMS.other;
    this.#assumed = { limit, bidirectional: 0, unidirectional: 0 };
  }

  async openBidirectional(): Promise<NativeStream> {
    for (;;) {
      this.#assertOpen();
      const id = this.#connection.openBidirectional?.() ?? this.#countBidirectional();
      if (id !== undefined) return this.#add(id, 'bidirectional');
      await this.#pause();
    }
  }

  async openUnidirectional(): Promise<NativeStream> {
    for (;;) {
      this.#assertOpen();
      if (this.#assumed.unidirectional < this.#assumed.limit) {
        this.#assumed.unidirectional++;
        const id = this.#nextUnidirectional;
        this.#nextUnidirectional += 4;
        return this.#add(id, 'outgoing');
      }
      await this.#pause();
    }
  }

  acceptBidirectional(): Promise<NativeStream | undefined> {
    return this.#bidirectional.take();
  }

  acceptUnidirectional(): Promise<NativeStream | undefined> {
    return this.#unidirectional.take();
  }

  sendDatagram(bytes: Uint8Array): boolean {
    if (this.#end !== undefined || bytes.length > MAX_DATAGRAM_BYTES) return false;
    return this.#connection.sendDatagram(bytes);
  }

  receiveDatagram(): Promise<Uint8Array | undefined> {
    return this.#datagrams.take();
  }

  ping(): void {
    if (this.#end === undefined) this.#connection.ping();
  }

  admit(): void {
    this.#unreadBytesMax = MAX_UNREAD_BYTES;
  }

  close(code: number, reason: string): void {
    if (this.#end !== undefined) return;
    const end: NativeClose = { by: 'local', code, reason };
    const gone = this.#connection.close(code, reason);
    this.#finish(end, gone);
  }

  /** Handles an event of this connection. */
  handle(event: LibraryEvent): void {
    if (this.#end !== undefined) return;
    switch (event.eventType) {
      case LIBRARY_EVENT.newStream:
      case LIBRARY_EVENT.data: {
        const stream = this.#streams.get(event.streamId) ?? this.#arrived(event);
        if (event.data !== undefined && event.data.length > 0) stream?.received(plainBytes(event.data));
        if (event.fin === true) stream?.ended();
        return;
      }
      case LIBRARY_EVENT.finished:
        this.#streams.get(event.streamId)?.ended();
        return;
      case LIBRARY_EVENT.reset:
        this.#streams.get(event.streamId)?.wasReset(event.meta?.errorCode ?? 0);
        return;
      case LIBRARY_EVENT.streamBlocked:
        this.#streams.get(event.streamId)?.blocked();
        return;
      case LIBRARY_EVENT.drain:
        this.#streams.get(event.streamId)?.unblocked();
        return;
      case LIBRARY_EVENT.writeReady:
        for (const stream of this.#streams.values()) stream.roomMade();
        return;
      case LIBRARY_EVENT.datagram:
        if (event.data !== undefined) this.#receiveDatagram(plainBytes(event.data));
        return;
      case LIBRARY_EVENT.error:
        this.#failed(event);
        return;
      case LIBRARY_EVENT.sessionClose:
        this.#finish(closeOf(event, this.alpn));
        return;
      default:
    }
  }

  /** Ends the session because its port was closed. */
  portClosed(): void {
    this.#finish({ by: 'local', code: 0, reason: '' });
  }

  #assertOpen(): void {
    if (this.#end !== undefined) throw new QuicError('SessionClosed', 'the connection has ended');
  }

  #countBidirectional(): number | undefined {
    if (this.#connection.openBidirectional !== undefined || this.#assumed.bidirectional >= this.#assumed.limit)
      return undefined;
    this.#assumed.bidirectional++;
    const id = this.#nextBidirectional;
    this.#nextBidirectional += 4;
    return id;
  }

  /**
   * Waits until another attempt makes sense or the session has ended. Does not race with `closed`, since a long wait
   * would add thousands of callbacks to it.
   */
  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        this.#paused.delete(wake);
        resolve();
      };
      const timer = setTimeout(wake, REOPEN_MS);
      this.#paused.add(wake);
    });
  }

  #add(id: number, direction: 'bidirectional' | 'outgoing' | 'incoming'): LibraryStream {
    const stream = new LibraryStream(id, direction, this.#connection, {
      over: () => this.#remove(id),
      unread: (change) => this.#unread(change),
    });
    this.#streams.set(id, stream);
    return stream;
  }

  #remove(id: number): void {
    if (!this.#streams.delete(id) || (id & 1) !== this.#ownBit) return;
    if ((id & 2) !== 0) this.#assumed.unidirectional--;
    else if (this.#connection.openBidirectional === undefined) this.#assumed.bidirectional--;
  }

  /** Handles a new stream of the peer. Data for a stream that has ended is dropped. */
  #arrived(event: LibraryEvent): LibraryStream | undefined {
    if (event.eventType !== LIBRARY_EVENT.newStream || (event.streamId & 1) === this.#ownBit) return undefined;
    const unidirectional = (event.streamId & 2) !== 0;
    const untaken = unidirectional ? this.#unidirectional : this.#bidirectional;
    if (untaken.size >= MAX_UNTAKEN_STREAMS) {
      this.#closeOverLimit(`${MAX_UNTAKEN_STREAMS} streams are waiting to be accepted`);
      return undefined;
    }
    const stream = this.#add(event.streamId, unidirectional ? 'incoming' : 'bidirectional');
    untaken.push(stream);
    return stream;
  }

  #unread(change: number): void {
    this.#unreadBytes += change;
    if (this.#unreadBytes > this.#unreadBytesMax) this.#closeOverLimit(`${this.#unreadBytesMax} bytes are unread`);
  }

  /** Closes the connection because the peer sends too much. */
  #closeOverLimit(reason: string): void {
    if (this.#end !== undefined) return;
    const code = this.alpn === 'h3' ? EXCESSIVE_LOAD.h3 : EXCESSIVE_LOAD.other;
    const gone = this.#connection.close(code, reason);
    this.#finish({ by: 'error', code, reason, error: new QuicError('ProtocolViolation', reason) }, gone);
  }

  #receiveDatagram(bytes: Uint8Array): void {
    if (this.#datagrams.size >= MAX_DATAGRAMS) this.#datagrams.shift();
    this.#datagrams.push(bytes);
  }

  /** For streams, the library reports errors only as text: `StreamReset(code)`, `StreamStopped(code)`. */
  #failed(event: LibraryEvent): void {
    const reason = event.meta?.errorReason ?? '';
    if (event.streamId < 0) return; // a session's error is followed by its close
    const stream = this.#streams.get(event.streamId);
    const [, kind, code] = /Stream(Reset|Stopped)\((\d+)\)/u.exec(reason) ?? [];
    if (kind === 'Reset') stream?.wasReset(Number(code));
    else if (kind === 'Stopped') stream?.wasStopped(Number(code));
    else stream?.lost(streamError('ConnectionLost', `the stream failed: ${reason}`));
  }

  #finish(end: NativeClose, gone?: Promise<void>): void {
    if (this.#end !== undefined) return;
    this.#end = end;
    const error = end.error ?? new QuicError('SessionClosed', 'the connection has ended');
    for (const stream of this.#streams.values()) stream.lost(error);
    this.#streams.clear();
    this.#bidirectional.end();
    this.#unidirectional.end();
    this.#datagrams.end();
    for (const wake of this.#paused) wake();
    const settle = (): void => this.#closed.resolve(end);
    if (gone === undefined) settle();
    else gone.then(settle, settle); // the connection has ended even if the library fails
  }
}

/** Converts a Buffer to a Uint8Array, since some methods behave differently (`slice`, for example). */
function plainBytes(buffer: Uint8Array): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength);
}

/** The library reports a code and a reason without the layer. TLS alerts start at 0x100 (RFC 9001 section 4.8). */
function closeOf(event: LibraryEvent, alpn: string): NativeClose {
  const code = event.meta?.errorCode ?? 0;
  const reason = event.meta?.errorReason ?? '';
  if (/idle timeout/iu.test(reason)) {
    return {
      by: 'timeout',
      code,
      reason,
      error: new QuicError('IdleTimeout', 'nothing was received from the peer for too long'),
    };
  }
  // The codes of HTTP/3 start at 0x100 too (RFC 9114 section 8.1).
  const http = alpn === 'h3' && code <= 0x110;
  if (code >= 0x100 && code <= 0x1ff && !http) {
    return { by: 'error', code, reason, error: tlsFailure(code - 0x100, 'the peer', reason) };
  }
  return { by: 'peer', code, reason };
}
