import { ByteReader } from '@flotilla/bytes';
import type { ConnectionEvents } from '../transport.js';
import { protocolViolated, tooManyBytes } from './errors.js';
import type { FrameLanes } from './frame-lanes.js';
import type { IncomingRequests } from './incoming-requests.js';
import type { LaneHost } from './lane-host.js';
import type { Inlet, Outlet } from './outlet.js';
import * as Piece from './piece-kinds.js';
import { MESSAGE_BYTES_MAX, PIECE_BYTES_MAX } from './pieces.js';
import type { RequestLane } from './request-lane.js';
import type { StreamLane } from './stream-lane.js';

/** What the reader needs from the connection. */
export interface MessageReaderHost extends LaneHost {
  readonly isOpen: boolean;
  /** Undefined if this side serves no streams. */
  streamLane(): StreamLane | undefined;
  /** Calls a user's callback. If it throws, the connection ends. */
  call(callback: () => void): void;
}

/** The lanes of a connection, and where keep-alive answers are sent. */
export interface Lanes {
  readonly frames: FrameLanes;
  readonly requests: RequestLane;
  readonly incomingRequests: IncomingRequests | undefined;
  readonly keepAlive: Outlet;
}

/** Splits messages into pieces and passes each to its lane. Frames of one message are delivered together. */
export class MessageReader {
  readonly #host: MessageReaderHost;
  readonly #lanes: Lanes;

  constructor(host: MessageReaderHost, lanes: Lanes) {
    this.#host = host;
    this.#lanes = lanes;
  }

  /** @throws {FlotillaError} LimitExceeded, MalformedFrame; MalformedBytes */
  read(bytes: Uint8Array, events: ConnectionEvents, inlet: Inlet): void {
    if (bytes.length > MESSAGE_BYTES_MAX) throw tooManyBytes('a message', MESSAGE_BYTES_MAX, bytes.length);
    if (bytes.length === 0) throw protocolViolated(this.#host.address, 'empty message');
    const reader = new ByteReader(bytes);
    let frames: Uint8Array[] = [];
    try {
      while (reader.remaining > 0 && this.#host.isOpen) {
        const kind = reader.u8();
        if (inlet.lane !== undefined && kind >> 4 !== inlet.lane && kind !== Piece.ACK && kind !== Piece.ACK_WANTED) {
          throw protocolViolated(this.#host.address, `a piece of kind ${kind} on the channel of another lane`);
        }
        const lane = this.#lanes.frames.laneOfPiece(kind);
        if (lane !== undefined && kind % 2 === 0) {
          frames.push(lane.readEnd(reader.bytes(PIECE_BYTES_MAX)));
        } else if (lane !== undefined) {
          inlet.outlet.flow.receivedPart();
          lane.readPart(reader.bytes(PIECE_BYTES_MAX));
        } else {
          if (frames.length > 0 && (kind === Piece.REQUEST || kind === Piece.STREAM_OPEN)) {
            this.#deliverFrames(frames, events);
            frames = [];
          }
          this.#readPiece(kind, reader, events, inlet);
        }
      }
    } finally {
      if (frames.length > 0) this.#deliverFrames(frames, events);
    }
  }

  #deliverFrames(frames: readonly Uint8Array[], events: ConnectionEvents): void {
    if (!this.#host.isOpen) return;
    this.#host.metrics.framesReceived += frames.length;
    this.#host.call(() => events.frames(frames));
  }

  #readPiece(kind: number, reader: ByteReader, events: ConnectionEvents, inlet: Inlet): void {
    const { requests, incomingRequests, keepAlive } = this.#lanes;
    const { flow } = inlet.outlet;
    switch (kind) {
      case Piece.ACK:
        return flow.readAck(reader);
      case Piece.ACK_WANTED:
        return flow.readAckWanted();
      case Piece.REQUEST:
        return this.#served(incomingRequests).read(reader, events);
      case Piece.REPLY:
        return requests.readReply(reader);
      case Piece.REQUEST_PART:
        return requests.readPart(reader);
      case Piece.FAILURE:
        return requests.readFailure(reader);
      case Piece.CANCEL:
        return this.#served(incomingRequests).readCancel(reader);
      case Piece.STREAM_OPEN: {
        const stream = this.#served(this.#host.streamLane()).readOpen(reader, inlet);
        return this.#host.call(() => events.stream(stream));
      }
      case Piece.STREAM_DATA:
      case Piece.STREAM_END:
      case Piece.STREAM_ABORT:
        flow.receivedPart();
        return this.#served(this.#host.streamLane()).readFromSender(kind, reader, inlet);
      case Piece.STREAM_CREDIT:
      case Piece.STREAM_ANSWER:
      case Piece.STREAM_REFUSE:
        return this.#served(this.#host.streamLane()).readFromReceiver(kind, reader, inlet);
      case Piece.PING:
        keepAlive.control.pong();
        return keepAlive.wake();
      case Piece.PONG:
        return;
      default:
        throw protocolViolated(this.#host.address, `unknown piece kind ${kind}`);
    }
  }

  #served<Part>(part: Part | undefined): Part {
    if (part === undefined) throw protocolViolated(this.#host.address, 'unexpected request or stream');
    return part;
  }
}
