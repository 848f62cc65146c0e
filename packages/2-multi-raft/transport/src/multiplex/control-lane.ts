import { ByteWriter } from '@flotilla/bytes';
import { tooMany } from './errors.js';
import * as Piece from './piece-kinds.js';
import { ABORT_TEXT_BYTES_MAX, PIECE_HEADER_BYTES_MAX } from './pieces.js';
import { Queue } from './queue.js';

/** Approximate memory of a queued piece in addition to its bytes. */
const PIECE_OVERHEAD_BYTES = 128;
/**
 * Memory limit for the control pieces of one connection. An honest peer needs at most 8 MiB, for a header and an answer
 * per stream in both directions, plus a failure per request. More means that the other side sends without reading.
 */
const CONTROL_BYTES_MAX = 10 * 1024 * 1024;

/** Short pieces with priority: credits, cancellations, failures, ends of streams, pings. */
export class ControlLane {
  readonly #pieces = new Queue<Uint8Array>();
  #bytes = 0;
  #pongDue = false;
  readonly #overflow: (error: Error) => void;

  /** @param overflow Called if the other side sends without reading. The connection must then be broken. */
  constructor(overflow: (error: Error) => void) {
    this.#overflow = overflow;
  }

  /** The most that `write` would write now, in bytes. */
  get pendingBytes(): number {
    return this.#bytes + (this.#pongDue ? 1 : 0);
  }

  /** Queues a piece with a kind and its fields. */
  push(kind: number, ...fields: readonly (number | Uint8Array)[]): void {
    const writer = new ByteWriter(PIECE_HEADER_BYTES_MAX);
    writer.u8(kind);
    for (const field of fields) {
      if (typeof field === 'number') writer.varint(field);
      else writer.bytes(field);
    }
    this.#add(writer.copy());
  }

  /** Queues the answer to pings. One answer is enough for any number of them. */
  pong(): void {
    this.#pongDue = true;
  }

  #add(piece: Uint8Array): void {
    const held = this.#bytes + this.#pieces.length * PIECE_OVERHEAD_BYTES;
    if (held + piece.length > CONTROL_BYTES_MAX) {
      this.#overflow(tooMany('unread control bytes', CONTROL_BYTES_MAX));
      return;
    }
    this.#pieces.push(piece);
    this.#bytes += piece.length;
  }

  /** Writes whole pieces, at most `room` bytes. */
  write(writer: ByteWriter, room: number): void {
    const end = writer.length + room;
    if (this.#pongDue && writer.length < end) {
      writer.u8(Piece.PONG);
      this.#pongDue = false;
    }
    for (;;) {
      const piece = this.#pieces.first;
      if (piece === undefined || writer.length + piece.length > end) break;
      writer.raw(piece);
      this.#bytes -= piece.length;
      this.#pieces.shift();
    }
  }
}

/** Encodes an error message as UTF-8, cut to the maximum length. */
export function abortText(error: Error): Uint8Array {
  return new TextEncoder().encode(error.message.slice(0, ABORT_TEXT_BYTES_MAX / 3));
}

/** Decodes what `abortText` encoded. Invalid UTF-8 becomes replacement characters. */
export function readAbortText(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes.subarray(0, ABORT_TEXT_BYTES_MAX));
}
