import { abortStream, type NativeStream } from '../native/native-session.js';
import { WT_BUFFERED_STREAM_REJECTED } from './error-code.js';
import type { Http3Limits } from './limits.js';
import type { StreamReader } from './stream-reader.js';
import type { WebTransportSession } from './web-transport-session.js';

/**
 * Number of ended sessions that are remembered. Data for older ones waits and is then refused, as for any unknown
 * session.
 */
const FINISHED_IDS = 1_024;

interface WaitingStream {
  readonly sessionId: number;
  readonly stream: NativeStream;
  readonly reader: StreamReader;
}

interface WaitingDatagram {
  readonly sessionId: number;
  readonly bytes: Uint8Array;
}

/**
 * Holds streams and datagrams that arrive before their session, since QUIC does not order them, up to a limit
 * (draft-ietf-webtrans-http3, section 4.6). After the end of a session, streams are refused and datagrams dropped.
 */
export class EarlyArrivals {
  readonly #limits: Http3Limits;
  #streams: WaitingStream[] = [];
  #datagrams: WaitingDatagram[] = [];
  readonly #finished = new Set<number>();

  constructor(limits: Http3Limits) {
    this.#limits = limits;
  }

  /** Adds a stream of an unknown session. */
  addStream(sessionId: number, stream: NativeStream, reader: StreamReader): void {
    if (this.#finished.has(sessionId) || this.#streams.length >= this.#limits.bufferedStreams)
      abortStream(stream, WT_BUFFERED_STREAM_REJECTED);
    else this.#streams.push({ sessionId, stream, reader });
  }

  /** Adds a datagram of an unknown session. */
  addDatagram(sessionId: number, bytes: Uint8Array): void {
    if (this.#finished.has(sessionId) || this.#datagrams.length >= this.#limits.bufferedDatagrams) return;
    this.#datagrams.push({ sessionId, bytes });
  }

  /** The session is open: delivers what has arrived for it, in order. */
  handOver(session: WebTransportSession): void {
    const { id } = session;
    const streams = this.#streams.filter(({ sessionId }) => sessionId === id);
    const datagrams = this.#datagrams.filter(({ sessionId }) => sessionId === id);
    this.#forget(id);
    for (const { stream, reader } of streams) session.takeStream(stream, reader);
    for (const { bytes } of datagrams) session.takeDatagram(bytes);
  }

  /** The session has ended or was never opened: refuses everything for it from now on. */
  finish(id: number): void {
    for (const { sessionId, stream } of this.#streams)
      if (sessionId === id) abortStream(stream, WT_BUFFERED_STREAM_REJECTED);
    this.#forget(id);
    this.#finished.add(id);
    const [oldest] = this.#finished;
    if (this.#finished.size > FINISHED_IDS && oldest !== undefined) this.#finished.delete(oldest);
  }

  #forget(id: number): void {
    this.#streams = this.#streams.filter(({ sessionId }) => sessionId !== id);
    this.#datagrams = this.#datagrams.filter(({ sessionId }) => sessionId !== id);
  }
}
