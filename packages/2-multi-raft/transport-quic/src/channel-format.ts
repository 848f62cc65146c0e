import { protocolViolated, tooManyBytes } from '@flotilla/transport/internal/multiplex';

/**
 * How messages are sent over QUIC streams, version 1. All streams are bidirectional. The opener begins with one byte
 * for the kind of the stream. After that, each side writes messages: a length (u32, little-endian) and that many bytes.
 * A length of 2^32 - 1 ends the side and is followed by another number (u32). On the control stream, this is the number
 * of other streams that this side has ended during the connection, so that the other side knows when it has read
 * everything. On other streams it is 0. The format does not depend on FIN.
 */
export const StreamKind = {
  /** The first stream, opened by the dialler: the handshake and pings. */
  CONTROL: 0,
  /** Opened by the dialler after its handshake: the lane of frames in both directions. */
  FRAMES: 1,
  /** Opened by the dialler after its handshake: the lane of requests in both directions. */
  REQUESTS: 2,
  /** Opened by either side: one byte stream. */
  BYTES: 3,
} as const;

/** Datagrams of one byte each. */
export const Datagram = { PING: 0x08, PONG: 0x09 } as const;

/** Size of a length, in bytes. */
const LENGTH_BYTES = 4;
/** Marks the end in place of a length. */
const END = 0xffff_ffff;

/** Joins messages into one array, with an optional prefix and end. */
export function joinMessages(prefix: Uint8Array, messages: readonly Uint8Array[], end: number | undefined): Uint8Array {
  let length = prefix.length + (end === undefined ? 0 : 2 * LENGTH_BYTES);
  for (const message of messages) length += LENGTH_BYTES + message.length;
  const bytes = new Uint8Array(length);
  const view = new DataView(bytes.buffer);
  bytes.set(prefix, 0);
  let at = prefix.length;
  for (const message of messages) {
    view.setUint32(at, message.length, true);
    bytes.set(message, at + LENGTH_BYTES);
    at += LENGTH_BYTES + message.length;
  }
  if (end !== undefined) {
    view.setUint32(at, END, true);
    view.setUint32(at + LENGTH_BYTES, end, true);
  }
  return bytes;
}

/** Receives the messages found by a MessageSplitter. */
export interface MessageSink {
  message(bytes: Uint8Array): void;
  /** @param count The number sent with the end. */
  end(count: number): void;
}

/** Splits the bytes of a stream into messages. Buffers at most the received part of one message. */
export class MessageSplitter {
  readonly #address: string;
  readonly #sink: MessageSink;
  #parts: Uint8Array[] = [];
  #held = 0;
  #state: 'length' | 'body' | 'end' | 'over' = 'length';
  /** Number of bytes needed next. */
  #needed = LENGTH_BYTES;

  /** @param address The other side's address, for errors. */
  constructor(address: string, sink: MessageSink) {
    this.#address = address;
    this.#sink = sink;
  }

  /**
   * Reads received bytes.
   *
   * @param bytesMax The maximum message size allowed now.
   * @throws {FlotillaError} LimitExceeded; MalformedFrame for bytes after the end
   */
  push(bytes: Uint8Array, bytesMax: number): void {
    let at = 0;
    while (this.#state !== 'over' && this.#held + bytes.length - at >= this.#needed) {
      const next = bytes.subarray(at, at + this.#needed - this.#held);
      at += next.length;
      this.#take(this.#held === 0 ? next : this.#joined(next), bytesMax);
    }
    if (at === bytes.length) return;
    if (this.#state === 'over') throw protocolViolated(this.#address, 'bytes after the end of a channel');
    this.#parts.push(at === 0 ? bytes : bytes.subarray(at));
    this.#held += bytes.length - at;
  }

  #joined(last: Uint8Array): Uint8Array {
    const whole = new Uint8Array(this.#held + last.length);
    let at = 0;
    for (const part of this.#parts) {
      whole.set(part, at);
      at += part.length;
    }
    whole.set(last, at);
    this.#parts = [];
    this.#held = 0;
    return whole;
  }

  #take(bytes: Uint8Array, bytesMax: number): void {
    if (this.#state === 'body') {
      this.#expect('length', LENGTH_BYTES);
      return this.#sink.message(bytes);
    }
    const number = new DataView(bytes.buffer, bytes.byteOffset, LENGTH_BYTES).getUint32(0, true);
    if (this.#state === 'end') {
      this.#state = 'over';
      this.#sink.end(number);
    } else if (number === END) {
      this.#expect('end', LENGTH_BYTES);
    } else if (number > bytesMax) {
      throw tooManyBytes('a message', bytesMax, number);
    } else {
      this.#expect('body', number);
    }
  }

  #expect(state: 'length' | 'body' | 'end', needed: number): void {
    this.#state = state;
    this.#needed = needed;
  }
}
