// Capsules of the CONNECT stream (RFC 9297, section 3.2) that end a WebTransport session or request its end.
import { Http3Error, malformed } from './error-code.js';
import { type ByteSource, StreamReader } from './stream-reader.js';
import { concatBytes, encodeVarint } from './varint.js';

const WT_CLOSE_SESSION = 0x2843;
const WT_DRAIN_SESSION = 0x78ae;
/** Maximum length of a close reason, in bytes (draft-ietf-webtrans-http3, section 6). */
const MAX_REASON_BYTES = 1024;

export type Capsule =
  | { readonly type: 'close'; readonly closeCode: number; readonly reason: string }
  | { readonly type: 'drain' };

/** Encodes a 32-bit code and a reason, which is cut to {@link MAX_REASON_BYTES} between characters. */
export function encodeCloseCapsule(closeCode: number, reason: string): Uint8Array {
  const text = cutUtf8(new TextEncoder().encode(reason), MAX_REASON_BYTES);
  const code = new Uint8Array(4);
  new DataView(code.buffer).setUint32(0, closeCode);
  return concatBytes(encodeVarint(WT_CLOSE_SESSION), encodeVarint(4 + text.length), code, text);
}

/** Asks the peer to end the session soon. */
export function encodeDrainCapsule(): Uint8Array {
  return concatBytes(encodeVarint(WT_DRAIN_SESSION), encodeVarint(0));
}

function cutUtf8(bytes: Uint8Array, size: number): Uint8Array {
  if (bytes.length <= size) return bytes;
  let end = size;
  while (end > 0 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end -= 1;
  return bytes.subarray(0, end);
}

/**
 * Reads capsules until the stream ends, and then returns `undefined`. Skips unknown ones. Throws {@link Http3Error}
 * (stream) for a malformed one.
 */
export class CapsuleReader {
  readonly #reader: StreamReader;

  constructor(source: ByteSource) {
    this.#reader = new StreamReader(source, truncated);
  }

  async next(): Promise<Capsule | undefined> {
    for (;;) {
      const type = await this.#field();
      if (type === undefined) return undefined;
      const length = (await this.#field()) ?? -1;
      if (type === WT_CLOSE_SESSION) {
        if (length < 4 || length > 4 + MAX_REASON_BYTES) throw malformed(`a close capsule of ${length} bytes`);
        return decodeClose(await this.#reader.exactly(length));
      }
      if (type === WT_DRAIN_SESSION) {
        if (length !== 0) throw malformed(`a drain capsule of ${length} bytes`);
        return { type: 'drain' };
      }
      if (length < 0) throw truncated();
      await this.#reader.skip(length);
    }
  }

  async #field(): Promise<number | undefined> {
    try {
      return await this.#reader.varint();
    } catch (error) {
      throw error instanceof Http3Error ? truncated() : error;
    }
  }
}

function truncated(): Http3Error {
  return malformed('truncated capsule');
}

function decodeClose(payload: Uint8Array): Capsule {
  const closeCode = new DataView(payload.buffer, payload.byteOffset).getUint32(0);
  try {
    return { type: 'close', closeCode, reason: new TextDecoder('utf-8', { fatal: true }).decode(payload.subarray(4)) };
  } catch {
    throw malformed('the reason in a close capsule is not valid UTF-8');
  }
}
