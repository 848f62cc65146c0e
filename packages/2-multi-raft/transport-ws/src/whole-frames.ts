// Short binary messages in one frame are nearly all that a connection carries (RFC 6455, 5.2). They pass here, without
// the streams of the library `ws`. It gets all other frames, and so keeps the limits, the errors and the close.

const FINAL_BINARY = 0x82;
const FINAL = 0x80;
const CONTROL = 0x08;
const CLOSE = 0x08;
const MASKED = 0x80;
/** In the place of a length, these say that it follows in two or in eight bytes. */
const TWO_BYTES = 126;
const EIGHT_BYTES = 127;
const MASK_BYTES = 4;
const HEADER_BYTES_MAX = 14;

/**
 * The frame of a message of less than 64 KiB. With `hasZeroMask` it is that of a dialler which needs no random mask.
 */
export function frameOf(message: Uint8Array, hasZeroMask: boolean): Buffer {
  const { length } = message;
  const start = (length < TWO_BYTES ? 2 : 4) + (hasZeroMask ? MASK_BYTES : 0);
  const frame = Buffer.allocUnsafe(start + length);
  frame[0] = FINAL_BINARY;
  frame[1] = (hasZeroMask ? MASKED : 0) | Math.min(length, TWO_BYTES);
  if (length >= TWO_BYTES) frame.writeUInt16BE(length, 2);
  if (hasZeroMask) frame.writeUInt32BE(0, start - MASK_BYTES);
  frame.set(message, start);
  return frame;
}

/** Where the bytes of a socket go. */
export interface FrameTargets {
  message(bytes: Uint8Array): void;
  /** Gets all other frames, in order, and each byte as soon as it has come. Returns false if one is invalid. */
  library(chunk: Buffer): boolean;
}

/** Takes the short binary frames that lie whole in one chunk out of a socket's bytes. */
export class WholeFrames {
  readonly #expectsMask: boolean;
  readonly #targets: FrameTargets;
  /** The start of a header that a chunk has cut. The library has these bytes already. */
  #cutHeader: Buffer | undefined;
  /** The bytes of the present frame that the library has yet to get. */
  #owedBytes = 0;
  #isInFragments = false;
  #isClosing = false;
  #isRefused = false;

  /** @param expectsMask True on the side that listens */
  constructor(expectsMask: boolean, targets: FrameTargets) {
    this.#expectsMask = expectsMask;
    this.#targets = targets;
  }

  read(chunk: Buffer): void {
    let at = 0;
    // Nothing counts after an invalid frame, or after a close frame.
    while (at < chunk.length && !this.#isRefused && !(this.#isClosing && this.#owedBytes === 0)) {
      if (this.#owedBytes === 0) {
        const end = this.#cutHeader === undefined ? this.#takeWhole(chunk, at) : at;
        if (end > at) {
          at = end;
          continue;
        }
        this.#beginOther(chunk, at);
      }
      const count = Math.min(this.#owedBytes, chunk.length - at);
      this.#owedBytes -= count;
      this.#isRefused = !this.#targets.library(chunk.subarray(at, (at += count)));
    }
  }

  /** Returns the end of the frame that it has delivered, or `at`. */
  #takeWhole(chunk: Buffer, at: number): number {
    if (chunk[at] !== FINAL_BINARY || this.#isInFragments) return at;
    const second = chunk[at + 1] ?? EIGHT_BYTES;
    const start = at + headerBytes(second);
    if (second >= MASKED !== this.#expectsMask || (second & ~MASKED) === EIGHT_BYTES || start > chunk.length) return at;
    const length = payloadBytes(chunk, at);
    if (start + length > chunk.length) return at;
    const message = new Uint8Array(chunk.buffer, chunk.byteOffset + start, length);
    if (this.#expectsMask && chunk.readInt32BE(start - MASK_BYTES) !== 0) {
      for (let n = 0; n < length; n++)
        message[n] = (message[n] as number) ^ (chunk[start - MASK_BYTES + (n & 3)] as number);
    }
    this.#targets.message(message);
    return start + length;
  }

  /** Finds out how many bytes from `at` on belong to the library. */
  #beginOther(chunk: Buffer, at: number): void {
    const passed = this.#cutHeader ?? Buffer.alloc(0);
    const header = Buffer.concat([passed, chunk.subarray(at, at + HEADER_BYTES_MAX)]);
    const [first = 0, second = EIGHT_BYTES] = header;
    if (header.length < headerBytes(second)) {
      this.#cutHeader = header;
      this.#owedBytes = chunk.length - at;
      return;
    }
    this.#cutHeader = undefined;
    this.#owedBytes = headerBytes(second) + payloadBytes(header, 0) - passed.length;
    this.#isClosing = (first & 0x0f) === CLOSE;
    if ((first & CONTROL) === 0) this.#isInFragments = (first & FINAL) === 0;
  }
}

function headerBytes(second: number): number {
  const length = second & ~MASKED;
  return 2 + (length === TWO_BYTES ? 2 : length === EIGHT_BYTES ? 8 : 0) + (second >= MASKED ? MASK_BYTES : 0);
}

function payloadBytes(bytes: Buffer, at: number): number {
  const length = (bytes[at + 1] as number) & ~MASKED;
  if (length === TWO_BYTES) return bytes.readUInt16BE(at + 2);
  return length === EIGHT_BYTES ? Number(bytes.readBigUInt64BE(at + 2)) : length;
}
