// The format of a framed stream: the stream's number, then frames. A frame begins with an integer (RFC 9000 section
// 16): 0 is END; 1 is ABORT, followed by the code; n + 1 is DATA, followed by n bytes. A stream without END was
// interrupted.
import { violation } from '../errors.js';
import { concatBytes, encodeVarint } from '../http3/varint.js';
import { FrameReader } from './frame-reader.js';

/** Identifies the control stream in place of a stream's number. */
export const CONTROL_STREAM = 0;

/** Maximum length of a DATA frame in bytes, for both sending and receiving. */
export const MAX_DATA_FRAME: number = 64 * 1024;

const END = 0;
const ABORT = 1;

export type StreamFrame =
  | { readonly type: 'data'; readonly bytes: Uint8Array }
  | { readonly type: 'end' }
  | { readonly type: 'abort'; readonly code: number };

/** The header of a DATA frame. */
export function dataHeader(length: number): Uint8Array {
  return encodeVarint(length + 1);
}

/** An END frame, sent together with the stream's FIN. */
export function endFrame(): Uint8Array {
  return encodeVarint(END);
}

/** An ABORT frame, sent together with the stream's FIN. */
export function abortFrame(code: number): Uint8Array {
  return concatBytes(encodeVarint(ABORT), encodeVarint(code));
}

/** Reads the number of a stream, then its frames. DATA is returned in pieces as it arrives. */
export class StreamFrameReader {
  readonly #input = new FrameReader();
  #number: number | undefined;
  /** Number of bytes still missing in the current DATA frame. */
  #remaining = 0;
  #ended = false;

  /** @param number - If the stream is already known: the answering direction does not repeat the number */
  constructor(number?: number) {
    this.#number = number;
  }

  /** The stream's number; undefined until it is known. */
  get number(): number | undefined {
    if (this.#number !== undefined) return this.#number;
    const head = this.#input.peekVarint();
    if (head === undefined) return undefined;
    this.#input.skip(head.length);
    this.#number = head.value;
    return head.value;
  }

  /** Unread bytes. On the control stream, they contain frames of another format. */
  get rest(): Uint8Array {
    return this.#input.take(this.#input.available);
  }

  /** Adds received bytes. Do not change them until they are read. */
  add(bytes: Uint8Array): void {
    this.#input.add(bytes);
  }

  /** The next frame or piece of one; undefined if more data is needed. @throws QuicError `ProtocolViolation` */
  next(): StreamFrame | undefined {
    if (this.number === undefined || this.#input.available === 0) return undefined;
    if (this.#ended) throw violation('bytes after the end of a stream');
    if (this.#remaining === 0) {
      const frame = this.#begin();
      if (frame !== 'data') return frame;
    }
    const bytes = this.#input.take(this.#remaining);
    if (bytes.length === 0) return undefined;
    this.#remaining -= bytes.length;
    return { type: 'data', bytes };
  }

  #begin(): StreamFrame | 'data' | undefined {
    const head = this.#input.peekVarint();
    if (head === undefined) return undefined;
    if (head.value === ABORT) return this.#abort(head.length);
    this.#input.skip(head.length);
    if (head.value === END) {
      this.#ended = true;
      return { type: 'end' };
    }
    if (head.value - 1 > MAX_DATA_FRAME) throw violation(`a frame of ${head.value - 1} bytes`);
    this.#remaining = head.value - 1;
    return 'data';
  }

  #abort(headLength: number): StreamFrame | undefined {
    const kept = this.#input.take(this.#input.available);
    const code = new FrameReader();
    code.add(kept.subarray(headLength));
    const read = code.peekVarint();
    if (read === undefined) {
      this.#input.add(kept);
      return undefined;
    }
    if (read.value > 0xffff_ffff) throw violation(`a stream error code of ${read.value}`);
    if (kept.length > headLength + read.length) throw violation('bytes after the end of a stream');
    this.#ended = true;
    return { type: 'abort', code: read.value };
  }
}
