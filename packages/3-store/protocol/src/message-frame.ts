import { ByteReader, ByteWriter } from '@flotilla/bytes/internal';
import type { FrameKind } from '@flotilla/wire/internal';
import { malformedAsFrame } from './command-codec.js';

/**
 * Data travels on the ordered lane of a connection, in both directions. One frame holds all messages of a turn: the
 * byte `FrameKind.Opaque`, a version byte, then the messages. A message has a kind byte, a varint id, and the fields of
 * its kind. The client chooses the ids, and may reuse one after its answer or the end of its watch has arrived.
 */
export const CLIENT_FRAME_VERSION = 1;

/** Bytes after which a sender closes a frame and begins another; one message may be longer. */
export const CLIENT_FRAME_BYTES_TARGET = 262_144;

/** Added to the kind of a message about one group of a merged watch. The group follows the id. */
const IN_GROUP = 32;

/** By its number, so that pages do not download the kinds of frames between servers. */
const OPAQUE: typeof FrameKind.Opaque = 4;

export const FRAME_HEADER: Uint8Array = /* @__PURE__ */ Uint8Array.of(OPAQUE, CLIENT_FRAME_VERSION);

/** Collects the messages of one direction in frames. `take` returns the frame and starts the next. */
export class FrameWriter {
  /** The id of the last message. */
  lastId = 0;
  protected readonly writer: ByteWriter = new ByteWriter(0);
  #lastLength = 0;

  /** Bytes in the frame so far; 0: no message. */
  get length(): number {
    return this.writer.length;
  }

  /** The frame; undefined if it has no message. */
  take(): Uint8Array | undefined {
    if (this.writer.length === 0) return undefined;
    this.#lastLength = this.writer.length;
    return this.writer.cut();
  }

  /** Begins a frame, unless one is begun. A frame that stays without messages is a heartbeat. */
  beginFrame(): void {
    if (this.writer.length > 0) return;
    this.writer.reserveShared(Math.min(CLIENT_FRAME_BYTES_TARGET, Math.max(256, this.#lastLength)));
    this.writer.raw(FRAME_HEADER);
  }

  protected begin(kind: number, id: number, group?: number): void {
    this.lastId = id;
    this.beginFrame();
    this.writer.u8(group === undefined ? kind : kind | IN_GROUP);
    this.writer.varint(id);
    if (group !== undefined) this.writer.varint(group);
  }
}

/** Checks the header of a frame, and calls `next` to read each message. @throws {FlotillaError} MalformedFrame */
export function readFrame(frame: Uint8Array, next: (reader: ByteReader) => void): void {
  const reader = new ByteReader(frame);
  try {
    if (reader.u8() !== OPAQUE) reader.fail('not a frame of the key-value protocol');
    const version = reader.u8();
    if (version !== CLIENT_FRAME_VERSION) reader.fail(`frame of version ${version}`);
    while (reader.remaining > 0) next(reader);
  } catch (error) {
    throw malformedAsFrame(error, 'key-value frame');
  }
}

/** Reads the id of a message, and its group if it has one. `read` gets the kind without that mark. */
export function readMessage<M>(
  reader: ByteReader,
  kind: number,
  read: (reader: ByteReader, kind: number, id: number) => M,
): M {
  const id = reader.varint();
  if ((kind & IN_GROUP) === 0) return read(reader, kind, id);
  const group = reader.varint();
  return { group, ...read(reader, kind & ~IN_GROUP, id) };
}
