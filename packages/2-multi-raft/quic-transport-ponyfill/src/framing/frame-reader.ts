import { concatBytes, readVarint, varintLength } from '../http3/varint.js';

/** A buffer of received bytes, from which complete integers and pieces can be read. */
export class FrameReader {
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;

  /** Number of unread bytes. */
  get available(): number {
    return this.#bytes.length - this.#at;
  }

  /** Adds received bytes. Do not change them until they are read. */
  add(bytes: Uint8Array): void {
    this.#bytes = this.available === 0 ? bytes : concatBytes(this.#bytes.subarray(this.#at), bytes);
    this.#at = 0;
  }

  /** The next integer (RFC 9000 section 16) without consuming it; undefined if it is incomplete. */
  peekVarint(): { readonly value: number; readonly length: number } | undefined {
    const first = this.#bytes[this.#at];
    if (first === undefined) return undefined;
    const length = varintLength(first);
    if (this.available < length) return undefined;
    return { value: readVarint(this.#bytes, this.#at), length };
  }

  /** Skips available bytes. */
  skip(length: number): void {
    this.#at += length;
  }

  /** Reads up to this many bytes as a view, not a copy. */
  take(length: number): Uint8Array {
    const bytes = this.#bytes.subarray(this.#at, this.#at + length);
    this.#at += bytes.length;
    return bytes;
  }
}
