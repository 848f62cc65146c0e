import type { ByteWriter } from '@flotilla/bytes';
import type { TransportMetrics } from '../observe.js';
import { Assembly } from './assembly.js';
import type { LaneHost } from './lane-host.js';
import type * as Piece from './piece-kinds.js';
import { PART_BYTES_MIN, PIECE_BYTES_MAX } from './pieces.js';
import { Queue } from './queue.js';

/** The kind of a frame's last piece. That of its parts is the next number. */
type FrameKind = (typeof Piece)['FRAME' | 'URGENT' | 'BULK'];

/** A kind and a length. */
const HEADER_BYTES = 5;

/** A lane of frames: a bounded queue for sending, and assembly of received parts. */
export class FrameLane {
  /** Frames that were sent whole, and all that were ever queued. */
  finished = 0;
  pushed = 0;
  /** Set from a refusal until `takeDrained` reports its end. */
  hasRefused = false;
  readonly #kind: FrameKind;
  readonly #metrics: TransportMetrics;
  readonly #framesMax: number;
  readonly #bytesMax: number;
  readonly #assembly: Assembly;
  readonly #queue = new Queue<Uint8Array>();
  /** Number of bytes of the first frame that were already sent as parts. */
  #offset = 0;
  #bytes = 0;

  constructor(
    { limits, metrics }: Pick<LaneHost, 'limits' | 'metrics'>,
    kind: FrameKind,
    frameBytesMax: number = limits.frameBytesMax,
  ) {
    this.#kind = kind;
    this.#metrics = metrics;
    this.#framesMax = limits.queuedFramesMax;
    this.#bytesMax = limits.queuedBytesMax;
    this.#assembly = new Assembly('frameBytesMax', frameBytesMax);
  }

  /** Number of queued frames, including one that is partly sent. */
  get frames(): number {
    return this.#queue.length;
  }

  /** Size of the queued frames, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Queues a frame. Returns false if the queue is full. */
  push(frame: Uint8Array): boolean {
    if (this.frames >= this.#framesMax || (this.frames > 0 && this.#bytes + frame.length > this.#bytesMax)) {
      this.hasRefused = true;
      return false;
    }
    this.#queue.push(frame);
    this.#bytes += frame.length;
    this.pushed++;
    return true;
  }

  /** Returns true once when the queue is half empty again after it refused a frame. */
  takeDrained(): boolean {
    if (!this.hasRefused || this.frames > this.#framesMax / 2 || this.#bytes > this.#bytesMax / 2) return false;
    this.hasRefused = false;
    return true;
  }

  /** The most that `write` would write now, in bytes. */
  get pendingBytes(): number {
    return this.frames === 0 ? 0 : this.#bytes - this.#offset + this.frames * HEADER_BYTES + 64;
  }

  /** Writes at most `framesMax` frames or a part of one, and at most `room` bytes. */
  write(writer: ByteWriter, room: number, framesMax: number = Infinity): void {
    const end = writer.length + room;
    let finished = 0;
    for (let frame = this.#queue.first; frame !== undefined && finished < framesMax; frame = this.#queue.first) {
      const rest = this.#offset === 0 ? frame : frame.subarray(this.#offset);
      const space = Math.min(end - writer.length - HEADER_BYTES, PIECE_BYTES_MAX);
      if (rest.length > space) {
        if (space < PART_BYTES_MIN) break;
        writer.u8(this.#kind + 1);
        writer.bytes(rest.subarray(0, space));
        this.#offset += space;
        break;
      }
      writer.u8(this.#kind);
      writer.bytes(rest);
      this.#offset = 0;
      this.#queue.shift();
      this.#bytes -= frame.length;
      finished++;
    }
    this.finished += finished;
    this.#metrics.framesSent += finished;
  }

  /** Drops all queued frames. */
  clear(): void {
    this.#queue.clear();
    this.#offset = 0;
    this.#bytes = 0;
  }

  /** Adds a received part. @throws {FlotillaError} LimitExceeded */
  readPart(bytes: Uint8Array): void {
    this.#assembly.add(bytes);
  }

  /** Returns the whole frame after its last part. @throws {FlotillaError} LimitExceeded */
  readEnd(bytes: Uint8Array): Uint8Array {
    return this.#assembly.finish(bytes);
  }
}
