import { Mailbox } from '../native/mailbox.js';

/** Pieces up to this length are combined in blocks. */
const SMALL_BYTES = 256;
/** Length of such a block. */
const BLOCK_BYTES = 1024;

interface Piece {
  readonly bytes: Uint8Array;
  used: number;
}

/**
 * Unread data. Small pieces are combined, so that memory stays proportional to the data even if a peer sends single
 * bytes.
 */
export class UnreadBytes {
  readonly #pieces = new Mailbox<Piece>();
  /** The latest piece. */
  #last: Piece | undefined;

  /** Whether there is no unread data. */
  get isEmpty(): boolean {
    return this.#pieces.size === 0;
  }

  /** Adds data. Do not change the bytes until they are read. Ignored after the end. */
  push(bytes: Uint8Array): void {
    if (this.#pieces.ended) return;
    const last = this.isEmpty ? undefined : this.#last;
    if (last !== undefined && bytes.length <= last.bytes.length - last.used) {
      last.bytes.set(bytes, last.used);
      last.used += bytes.length;
      return;
    }
    // A single small piece is kept as it is, since more may not follow.
    const piece = last === undefined || bytes.length > SMALL_BYTES ? whole(bytes) : block(bytes);
    this.#last = piece;
    this.#pieces.push(piece);
  }

  /** Resolves to the next data, or undefined at the end; rejects if it ended with an error. Make one call at a time. */
  async take(): Promise<Uint8Array | undefined> {
    const piece = await this.#pieces.take();
    return piece?.bytes.subarray(0, piece.used);
  }

  /** Ends the data. What remains can still be read. */
  end(): void {
    this.#pieces.end();
  }

  /** Ends with an error and drops unread data. Ignored after another end. */
  fail(error: Error): void {
    this.#pieces.fail(error);
  }

  /** Ends the data and drops what is unread. */
  drop(): void {
    this.#pieces.end();
    while (this.#pieces.shift() !== undefined);
  }
}

function whole(bytes: Uint8Array): Piece {
  return { bytes, used: bytes.length };
}

function block(bytes: Uint8Array): Piece {
  const piece: Piece = { bytes: new Uint8Array(BLOCK_BYTES), used: bytes.length };
  piece.bytes.set(bytes);
  return piece;
}
