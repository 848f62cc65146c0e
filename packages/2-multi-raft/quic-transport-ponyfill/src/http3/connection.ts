import { isQuicError } from '../errors.js';
import { abortStream, type NativeSession, type NativeStream } from '../native/native-session.js';
import { EarlyArrivals } from './early-arrivals.js';
import {
  connectionError,
  H3_CLOSED_CRITICAL_STREAM,
  H3_DATAGRAM_ERROR,
  H3_EXCESSIVE_LOAD,
  H3_FRAME_ERROR,
  H3_ID_ERROR,
  H3_INTERNAL_ERROR,
  H3_MISSING_SETTINGS,
  H3_NO_ERROR,
  H3_STREAM_CREATION_ERROR,
  Http3Error,
} from './error-code.js';
import {
  CANCEL_PUSH,
  CONTROL_STREAM,
  encodeFrame,
  frameLength,
  GOAWAY,
  MAX_PUSH_ID,
  nextFrame,
  PUSH_STREAM,
  QPACK_DECODER_STREAM,
  QPACK_ENCODER_STREAM,
  SETTINGS,
  WT_STREAM,
  WT_UNI_STREAM,
} from './frame.js';
import type { Http3Limits } from './limits.js';
import { checkEncoderStream, DecoderStreamCheck } from './qpack.js';
import {
  decodeSettings,
  ENABLE_CONNECT_PROTOCOL,
  ENABLE_WEBTRANSPORT_DRAFT_02,
  encodeSettings,
  H3_DATAGRAM,
  MAX_FIELD_SECTION_SIZE,
  QPACK_BLOCKED_STREAMS,
  QPACK_MAX_TABLE_CAPACITY,
  WEBTRANSPORT_MAX_SESSIONS_DRAFT_07,
} from './settings.js';
import { StreamReader } from './stream-reader.js';
import { concatBytes, encodeVarint, readVarint, varintLength } from './varint.js';
import type { SessionHost, WebTransportSession } from './web-transport-session.js';

/** The differences between the two sides of a connection. */
export interface Http3Role {
  readonly side: 'client' | 'server';
  /** A bidirectional stream of the peer whose first frame type was read and is not WebTransport's. */
  request(stream: NativeStream, reader: StreamReader, firstType: number): Promise<void>;
}

/**
 * An HTTP/3 connection with WebTransport. Handles its control stream and settings and the peer's unidirectional
 * streams, and assigns streams and datagrams to their sessions. A protocol violation ends only this connection, with
 * the code that RFC 9114 specifies.
 */
export class Http3Connection implements SessionHost {
  readonly native: NativeSession;
  readonly incomingDatagrams: number;
  /** Resolves to the peer's settings; rejects if the connection ends first. */
  readonly peerSettings: Promise<ReadonlyMap<number, number>>;
  readonly #role: Http3Role;
  readonly #limits: Http3Limits;
  readonly #settings = Promise.withResolvers<ReadonlyMap<number, number>>();
  readonly #sessions = new Map<number, WebTransportSession>();
  readonly #early: EarlyArrivals;
  /** Number of streams without any data yet. */
  #unsorted = 0;
  readonly #criticalTypes = new Set<number>();
  #control: NativeStream | undefined;
  #controlWrites: Promise<void> = Promise.resolve();
  #goneAway = false;
  #peerGoaway = Number.POSITIVE_INFINITY;
  #maxPushId = -1;
  #sessionEnded: (() => void) | undefined;

  constructor(native: NativeSession, role: Http3Role, limits: Http3Limits) {
    this.native = native;
    this.#role = role;
    this.#limits = limits;
    this.#early = new EarlyArrivals(limits);
    this.incomingDatagrams = limits.incomingDatagrams;
    this.peerSettings = this.#settings.promise;
    void this.#guard(undefined, () => this.#openControl());
    const unidirectional = (stream: NativeStream): Promise<void> => this.#sortUnidirectional(stream);
    const bidirectional = (stream: NativeStream): Promise<void> => this.#sortBidirectional(stream);
    void this.#guard(undefined, () => this.#sortStreams(() => native.acceptUnidirectional(), unidirectional));
    void this.#guard(undefined, () => this.#sortStreams(() => native.acceptBidirectional(), bidirectional));
    void this.#guard(undefined, () => this.#sortDatagrams());
    const late = setTimeout(
      () => this.close(H3_MISSING_SETTINGS, 'no SETTINGS frame in time'),
      limits.requestTimeoutMs,
    );
    this.peerSettings.then(
      () => clearTimeout(late),
      () => clearTimeout(late),
    );
    void native.closed.then((close) => {
      this.#settings.reject(close.error ?? new Error(`the connection was closed with 0x${close.code.toString(16)}`));
    });
  }

  /** Number of open sessions. */
  get sessionCount(): number {
    return this.#sessions.size;
  }

  /** Registers a callback for the end of any session. */
  onSessionEnded(listener: () => void): void {
    this.#sessionEnded = listener;
  }

  /** Adds an open session and delivers what arrived for it earlier, in order. */
  addSession(session: WebTransportSession): void {
    this.#sessions.set(session.id, session);
    this.#early.handOver(session);
    if (this.#goneAway) session.drain();
  }

  /** The stream does not open a session: refuses everything that waited for it. */
  refuseSession(id: number): void {
    this.#early.finish(id);
  }

  ended(session: WebTransportSession): void {
    if (!this.#sessions.delete(session.id)) return;
    this.#early.finish(session.id);
    this.#sessionEnded?.();
  }

  /** Sends GOAWAY: no requests from `id`, and every session should end. */
  goAway(id: number): void {
    if (this.#goneAway) return;
    this.#goneAway = true;
    this.#writeControl(encodeFrame(GOAWAY, encodeVarint(id)));
    for (const session of this.#sessions.values()) session.drain();
  }

  /** Ends the connection with an HTTP/3 code. */
  close(code: number = H3_NO_ERROR, reason = ''): void {
    this.native.close(code, reason);
  }

  /**
   * Handles a stream. A protocol violation ends the stream or the connection, depending on the error. A stream or
   * connection that has ended by itself is not an error.
   */
  async #guard(stream: NativeStream | undefined, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (error instanceof Http3Error && error.scope === 'stream' && stream !== undefined) {
        abortStream(stream, error.code);
      } else if (error instanceof Http3Error) {
        this.close(error.code, error.message);
      } else if (isQuicError(error)) {
        stream?.reset(H3_NO_ERROR);
      } else {
        this.close(H3_INTERNAL_ERROR, String(error));
      }
    }
  }

  async #openControl(): Promise<void> {
    const settings = new Map([
      [QPACK_MAX_TABLE_CAPACITY, 0],
      [QPACK_BLOCKED_STREAMS, 0],
      [MAX_FIELD_SECTION_SIZE, this.#limits.fieldSectionBytes],
      [ENABLE_CONNECT_PROTOCOL, 1],
      [H3_DATAGRAM, 1],
      [ENABLE_WEBTRANSPORT_DRAFT_02, 1],
      [WEBTRANSPORT_MAX_SESSIONS_DRAFT_07, this.#limits.sessions],
    ]);
    const control = await this.native.openUnidirectional();
    this.#control = control;
    this.#writeControl(concatBytes(encodeVarint(CONTROL_STREAM), encodeFrame(SETTINGS, encodeSettings(settings))));
  }

  #writeControl(bytes: Uint8Array): void {
    this.#controlWrites = this.#controlWrites
      .then(() => this.#control?.write(bytes, false))
      .catch((error: unknown) => this.close(H3_CLOSED_CRITICAL_STREAM, String(error)));
  }

  async #sortStreams(
    accept: () => Promise<NativeStream | undefined>,
    sort: (stream: NativeStream) => Promise<void>,
  ): Promise<void> {
    for (;;) {
      const stream = await accept();
      if (stream === undefined) return;
      void this.#guard(stream, () => sort(stream));
    }
  }

  /** The first integer of a stream. The number of silent streams is limited. */
  async #firstInteger(reader: StreamReader): Promise<number | undefined> {
    if (this.#unsorted >= this.#limits.unsortedStreams) {
      throw new Http3Error('stream', H3_EXCESSIVE_LOAD, 'too many streams without data');
    }
    this.#unsorted += 1;
    try {
      return await reader.varint();
    } finally {
      this.#unsorted -= 1;
    }
  }

  async #sortUnidirectional(stream: NativeStream): Promise<void> {
    const reader = new StreamReader(stream);
    const type = await this.#firstInteger(reader);
    switch (type) {
      case undefined:
        return;
      case WT_UNI_STREAM:
        return this.#toSession(stream, reader);
      case CONTROL_STREAM:
        this.#onlyOne(type);
        return this.#critical(stream, () => this.#readControl(reader));
      case QPACK_ENCODER_STREAM:
        this.#onlyOne(type);
        return this.#critical(stream, () => eachPiece(reader, checkEncoderStream));
      case QPACK_DECODER_STREAM: {
        this.#onlyOne(type);
        const check = new DecoderStreamCheck();
        return this.#critical(stream, () => eachPiece(reader, (bytes) => check.take(bytes)));
      }
      case PUSH_STREAM:
        throw this.#role.side === 'server'
          ? connectionError(H3_STREAM_CREATION_ERROR, 'a client must not push')
          : connectionError(H3_ID_ERROR, 'push is not enabled');
      default:
        // Unknown types are not errors (RFC 9114, section 6.2).
        stream.stop(H3_STREAM_CREATION_ERROR);
    }
  }

  async #sortBidirectional(stream: NativeStream): Promise<void> {
    const reader = new StreamReader(stream);
    const type = await this.#firstInteger(reader);
    if (type === WT_STREAM) return this.#toSession(stream, reader);
    if (type === undefined) {
      // An empty request (RFC 9114, section 4.1.2).
      stream.reset(H3_NO_ERROR);
      return undefined;
    }
    if (this.#role.side === 'client') {
      throw connectionError(H3_STREAM_CREATION_ERROR, 'a server may only open WebTransport streams');
    }
    return this.#role.request(stream, reader, type);
  }

  async #toSession(stream: NativeStream, reader: StreamReader): Promise<void> {
    const sessionId = await this.#firstInteger(reader);
    if (sessionId === undefined) {
      stream.reset(H3_FRAME_ERROR);
      return;
    }
    if (sessionId % 4 !== 0) {
      throw connectionError(H3_ID_ERROR, `${sessionId} is not a bidirectional stream of the client`);
    }
    const session = this.#sessions.get(sessionId);
    if (session === undefined) this.#early.addStream(sessionId, stream, reader);
    else session.takeStream(stream, reader);
  }

  async #sortDatagrams(): Promise<void> {
    for (;;) {
      const datagram = await this.native.receiveDatagram();
      if (datagram === undefined) return;
      const prefix = varintLength(datagram[0] ?? 0);
      if (datagram.length < prefix) {
        this.close(H3_DATAGRAM_ERROR, 'truncated quarter stream id in a datagram');
        return;
      }
      const sessionId = readVarint(datagram) * 4;
      const bytes = datagram.subarray(prefix);
      const session = this.#sessions.get(sessionId);
      if (session === undefined) this.#early.addDatagram(sessionId, bytes);
      else session.takeDatagram(bytes);
    }
  }

  #onlyOne(type: number): void {
    if (this.#criticalTypes.has(type)) {
      throw connectionError(H3_STREAM_CREATION_ERROR, `a second stream of type ${type}`);
    }
    this.#criticalTypes.add(type);
  }

  /** Reads a stream that must stay open as long as the connection (RFC 9114, section 6.2.1; RFC 9204, section 4.2). */
  async #critical(stream: NativeStream, read: () => Promise<void>): Promise<void> {
    try {
      await read();
    } catch (error) {
      if (!isQuicError(error)) throw error;
    }
    throw connectionError(H3_CLOSED_CRITICAL_STREAM, `stream ${stream.id} was closed, which must stay open`);
  }

  async #readControl(reader: StreamReader): Promise<void> {
    const first = await reader.varint();
    if (first === undefined) return;
    if (first !== SETTINGS)
      throw connectionError(H3_MISSING_SETTINGS, 'the control stream does not begin with SETTINGS');
    this.#settings.resolve(
      decodeSettings(await this.#payload(reader, await frameLength(reader), this.#limits.settingsBytes)),
    );
    const pushes = this.#role.side === 'server' ? [MAX_PUSH_ID] : [];
    for (;;) {
      const frame = await nextFrame(reader, [GOAWAY, CANCEL_PUSH, ...pushes]);
      if (frame === undefined) return;
      const id = onlyInteger(await this.#payload(reader, frame.length, 8));
      if (frame.type === GOAWAY) this.#takeGoaway(id);
      else if (frame.type === MAX_PUSH_ID) this.#takeMaxPushId(id);
      else throw connectionError(H3_ID_ERROR, `push ${id} was never promised`);
    }
  }

  async #payload(reader: StreamReader, length: number, limit: number): Promise<Uint8Array> {
    if (length > limit)
      throw connectionError(H3_EXCESSIVE_LOAD, `a frame of ${length} bytes exceeds the limit of ${limit}`);
    return reader.exactly(length);
  }

  #takeGoaway(id: number): void {
    if (id > this.#peerGoaway) throw connectionError(H3_ID_ERROR, 'GOAWAY with a larger id than the previous one');
    if (this.#role.side === 'client' && id % 4 !== 0) {
      throw connectionError(H3_ID_ERROR, `GOAWAY names ${id}, which is not a request`);
    }
    this.#peerGoaway = id;
    for (const session of this.#sessions.values()) session.takeGoaway();
  }

  #takeMaxPushId(id: number): void {
    if (id < this.#maxPushId) throw connectionError(H3_ID_ERROR, 'MAX_PUSH_ID is lower than the previous one');
    this.#maxPushId = id;
  }
}

async function eachPiece(reader: StreamReader, take: (bytes: Uint8Array) => void): Promise<void> {
  for (;;) {
    const bytes = await reader.some();
    if (bytes === undefined) return;
    take(bytes);
  }
}

/** Reads a payload that consists of one integer. */
function onlyInteger(payload: Uint8Array): number {
  if (payload.length === 0 || payload.length !== varintLength(payload[0] ?? 0)) {
    throw connectionError(H3_FRAME_ERROR, 'the frame must contain exactly one integer');
  }
  return readVarint(payload);
}
