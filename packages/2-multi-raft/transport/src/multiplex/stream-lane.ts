import type { ByteReader, ByteWriter } from '@flotilla/bytes';
import { onAbort } from '@flotilla/runtime';
import type { CloseReason, OutgoingStream } from '../transport.js';
import { readAbortText } from './control-lane.js';
import { connectionEnded, operationAborted, protocolViolated, tooManyBytes } from './errors.js';
import { MultiplexedIncomingStream } from './incoming-stream.js';
import type { LaneHost, LaneOutlet } from './lane-host.js';
import { MultiplexedOutgoingStream } from './outgoing-stream.js';
import type { Inlet, Outlet } from './outlet.js';
import * as Piece from './piece-kinds.js';
import { PIECE_BYTES_MAX, STREAM_HEADER_BYTES_MAX, STREAMS_MAX } from './pieces.js';

interface WaitingOpen {
  readonly header: Uint8Array;
  readonly ignoreSignal: (() => void) | undefined;
  readonly resolve: (stream: OutgoingStream) => void;
  readonly reject: (error: Error) => void;
}

/** Separate channels for byte streams. */
export interface StreamChannels {
  /** Opens a new channel. Only this stream may use it. */
  open(stream: number): Outlet;
  /** A stream opened by the other side has ended. */
  released(): void;
}

/**
 * The lane of byte streams. If they share a channel, streams with pending data take turns, and a stream that its
 * receiver does not read blocks only itself.
 */
export class StreamLane {
  readonly host: LaneHost;
  readonly #outlets: LaneOutlet | StreamChannels;
  readonly #outgoing = new Map<number, MultiplexedOutgoingStream>();
  readonly #incoming = new Map<number, MultiplexedIncomingStream>();
  readonly #waiting: WaitingOpen[] = [];
  /** Streams that can write, in the order of their turns. */
  readonly #ring: MultiplexedOutgoingStream[] = [];
  #lastOpened = 0;
  #lastReceived = 0;

  /** @param outlets The outlet shared by all streams, or a factory for separate ones. */
  constructor(host: LaneHost, outlets: LaneOutlet | StreamChannels) {
    this.host = host;
    this.#outlets = outlets;
  }

  /** Opens a stream; see `Connection.openStream`. */
  open(header: Uint8Array, signal: AbortSignal | undefined): Promise<OutgoingStream> {
    if (signal?.aborted === true)
      return Promise.reject(operationAborted('opening a stream', signal.reason, 'definite'));
    if (header.length > STREAM_HEADER_BYTES_MAX) {
      return Promise.reject(tooManyBytes('the header of a stream', STREAM_HEADER_BYTES_MAX, header.length));
    }
    if (this.#outgoing.size < STREAMS_MAX && this.#waiting.length === 0) return Promise.resolve(this.#start(header));
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        this.#waiting.splice(this.#waiting.indexOf(waiting), 1);
        reject(operationAborted('opening a stream', signal?.reason, 'definite'));
      };
      const waiting: WaitingOpen = { header, ignoreSignal: signal && onAbort(signal, abort), resolve, reject };
      this.#waiting.push(waiting);
    });
  }

  #start(header: Uint8Array): OutgoingStream {
    const number = ++this.#lastOpened;
    const stream =
      'open' in this.#outlets ? this.#startOnChannel(number, this.#outlets) : this.#startShared(number, this.#outlets);
    this.#outgoing.set(number, stream);
    this.host.metrics.streamsOpened++;
    stream.outlet.control.push(Piece.STREAM_OPEN, number, header);
    stream.outlet.wake();
    return stream;
  }

  #startShared(number: number, outlet: LaneOutlet): MultiplexedOutgoingStream {
    return new MultiplexedOutgoingStream(number, {
      host: this.host,
      outlet,
      ready: (ready) => this.#enterRing(ready, outlet),
      over: (over) => this.#outgoingOver(over),
    });
  }

  #startOnChannel(number: number, channels: StreamChannels): MultiplexedOutgoingStream {
    const outlet = channels.open(number);
    const stream = new MultiplexedOutgoingStream(number, {
      host: this.host,
      outlet,
      ready: () => outlet.wake(),
      over: (over) => {
        outlet.retire();
        this.#outgoingOver(over);
      },
    });
    outlet.carry({
      get pendingBytes() {
        return stream.pendingBytes;
      },
      write: (writer, room) => stream.writePiece(writer, room),
    });
    return stream;
  }

  #enterRing(stream: MultiplexedOutgoingStream, outlet: LaneOutlet): void {
    if (!stream.inRing) {
      stream.inRing = true;
      this.#ring.push(stream);
    }
    outlet.wake();
  }

  #outgoingOver(stream: MultiplexedOutgoingStream): void {
    this.#outgoing.delete(stream.number);
    const next = this.#waiting.shift();
    if (next === undefined) return;
    next.ignoreSignal?.();
    next.resolve(this.#start(next.header));
  }

  /** The most that `write` would write now, in bytes. */
  get pendingBytes(): number {
    let bytes = 0;
    for (const stream of this.#ring) bytes += stream.pendingBytes;
    return bytes === 0 ? 0 : bytes + 64;
  }

  /** Writes all pending stream openings, then data of the next stream in turn, at most `room` bytes. */
  write(writer: ByteWriter, room: number): void {
    if ('control' in this.#outlets && this.#outlets.control.pendingBytes > 0) return;
    for (let stream = this.#ring.shift(); stream !== undefined; stream = this.#ring.shift()) {
      stream.inRing = false;
      const before = writer.length;
      if (stream.pendingBytes > 0) stream.writePiece(writer, room);
      if (stream.pendingBytes > 0) {
        stream.inRing = true;
        this.#ring.push(stream);
        return;
      }
      if (writer.length > before) return;
    }
  }

  /** The other side opened a stream. */
  readOpen(reader: ByteReader, inlet: Inlet): MultiplexedIncomingStream {
    const number = reader.varint();
    const header = reader.bytes();
    // Channels can overtake each other; on a shared channel the order is fixed.
    const known = inlet.lane === undefined ? number <= this.#lastReceived : this.#incoming.has(number);
    const unexpected = known || number === 0 || inlet.stream !== undefined;
    if (unexpected || header.length > STREAM_HEADER_BYTES_MAX || this.#incoming.size >= STREAMS_MAX) {
      throw protocolViolated(
        this.host.address,
        `unexpected stream ${number} (${header.length} bytes of header, last stream ${this.#lastReceived}, ${this.#incoming.size} open)`,
      );
    }
    this.#lastReceived = Math.max(this.#lastReceived, number);
    if (inlet.lane !== undefined) inlet.stream = number;
    const { outlet } = inlet;
    const stream = new MultiplexedIncomingStream(number, header, {
      host: this.host,
      outlet,
      over: (over) => {
        this.#incoming.delete(over.number);
        if ('open' in this.#outlets) {
          outlet.retire();
          this.#outlets.released();
        }
      },
    });
    this.#incoming.set(number, stream);
    this.host.metrics.streamsReceived++;
    return stream;
  }

  #readNumber(reader: ByteReader, inlet: Inlet): number {
    const number = reader.varint();
    if (inlet.lane !== undefined && number !== inlet.stream) {
      throw protocolViolated(this.host.address, `a piece of stream ${number} on the channel of another stream`);
    }
    return number;
  }

  /** Reads a piece from the sender of a stream that the other side opened. */
  readFromSender(kind: number, reader: ByteReader, inlet: Inlet): void {
    const number = this.#readNumber(reader, inlet);
    const stream = this.#incoming.get(number);
    if (stream === undefined) throw protocolViolated(this.host.address, `stream ${number} is not open`);
    if (kind === Piece.STREAM_DATA) stream.readData(reader.bytes(PIECE_BYTES_MAX));
    else if (kind === Piece.STREAM_END) stream.readEnd();
    else stream.readAbort(readAbortText(reader.bytes()));
  }

  /** Reads a piece from the receiver of a stream that this side opened. */
  readFromReceiver(kind: number, reader: ByteReader, inlet: Inlet): void {
    const number = this.#readNumber(reader, inlet);
    const stream = this.#outgoing.get(number);
    if (kind === Piece.STREAM_CREDIT) {
      const bytes = reader.varint();
      // Credit for dropped data may arrive after the stream has ended.
      if (stream === undefined && number <= this.#lastOpened) return;
      if (stream !== undefined) return stream.readCredit(bytes);
    }
    if (stream === undefined) throw protocolViolated(this.host.address, `stream ${number} is not open`);
    const bytes = reader.bytes();
    if (kind === Piece.STREAM_ANSWER) stream.readAnswer(bytes);
    else stream.readRefusal(readAbortText(bytes));
  }

  /** The connection has ended, and all streams with it. */
  end(reason: CloseReason): void {
    const error = connectionEnded(this.host.address, reason, 'unknown');
    for (const waiting of this.#waiting.splice(0)) {
      waiting.ignoreSignal?.();
      waiting.reject(connectionEnded(this.host.address, reason, 'definite'));
    }
    this.#ring.length = 0;
    for (const stream of this.#outgoing.values()) stream.fail(error);
    for (const stream of this.#incoming.values()) stream.fail(error);
    this.#outgoing.clear();
    this.#incoming.clear();
  }
}
