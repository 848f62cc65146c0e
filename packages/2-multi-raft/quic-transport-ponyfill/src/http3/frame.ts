// Frames of HTTP/3 (RFC 9114, section 7) and types of unidirectional streams (section 6.2).
import { connectionError, H3_FRAME_ERROR, H3_FRAME_UNEXPECTED } from './error-code.js';
import { type StreamReader, truncatedFrame } from './stream-reader.js';
import { concatBytes, encodeVarint } from './varint.js';

export const DATA = 0x00;
export const HEADERS = 0x01;
export const CANCEL_PUSH = 0x03;
export const SETTINGS = 0x04;
const PUSH_PROMISE = 0x05;
export const GOAWAY = 0x07;
export const MAX_PUSH_ID = 0x0d;
/**
 * The beginning of a bidirectional WebTransport stream: a frame type without a length (draft-ietf-webtrans-http3,
 * section 4.3).
 */
export const WT_STREAM = 0x41;

export const CONTROL_STREAM = 0x00;
export const PUSH_STREAM = 0x01;
export const QPACK_ENCODER_STREAM = 0x02;
export const QPACK_DECODER_STREAM = 0x03;
/** Type of a unidirectional WebTransport stream (draft-ietf-webtrans-http3, section 4.2). */
export const WT_UNI_STREAM = 0x54;

/**
 * Frame types that are valid only in other places, and those of HTTP/2 that are never valid (RFC 9114, section 7.2.8).
 */
const ELSEWHERE: readonly number[] = [
  DATA,
  HEADERS,
  CANCEL_PUSH,
  SETTINGS,
  PUSH_PROMISE,
  GOAWAY,
  MAX_PUSH_ID,
  0x02,
  0x06,
  0x08,
  0x09,
];

/** The header of a frame. */
export interface FrameHeader {
  readonly type: number;
  /** Length of the payload in bytes. */
  readonly length: number;
}

/** Encodes a frame: type, length, payload. */
export function encodeFrame(type: number, payload: Uint8Array): Uint8Array<ArrayBuffer> {
  return concatBytes(encodeVarint(type), encodeVarint(payload.length), payload);
}

/** Reads the length of a frame, after its type. */
export async function frameLength(reader: StreamReader): Promise<number> {
  const length = await reader.varint();
  if (length === undefined) throw truncatedFrame();
  return length;
}

/**
 * Reads the header of the next frame and skips unknown types (RFC 9114, section 9). `undefined` at the end of the
 * stream. Throws {@link Http3Error} (connection) for a type that is not allowed here.
 *
 * @param firstType the type, if it was already read
 */
export async function nextFrame(
  reader: StreamReader,
  allowed: readonly number[],
  firstType?: number,
): Promise<FrameHeader | undefined> {
  for (let known = firstType; ; known = undefined) {
    const type = known ?? (await reader.varint());
    if (type === undefined) return undefined;
    if (type === WT_STREAM) throw connectionError(H3_FRAME_ERROR, 'WebTransport stream header inside a stream');
    if (ELSEWHERE.includes(type) && !allowed.includes(type)) {
      throw connectionError(H3_FRAME_UNEXPECTED, `frame type ${type} is not allowed here`);
    }
    const length = await frameLength(reader);
    if (allowed.includes(type)) return { type, length };
    await reader.skip(length);
  }
}
