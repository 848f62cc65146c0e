import { blob, type Codec, encode, oneOf, refine, struct, trailing, u32, varint } from '@flotilla/bytes/internal';
import { invariant } from '@flotilla/errors';
import type { Message } from '@flotilla/raft-core';
import { decodeAll, firstVersion } from '../decoding.js';
import { readMessage, writeMessage } from '../raft-message/message-codec.js';
import { SNAP } from '../raft-message/message-kinds.js';

const STATUSES = ['installed', 'resume', 'refused'] as const;

/** The start of a snapshot stream. The content of the snapshot follows as the bytes of the stream. */
export interface SnapshotStreamHeader {
  readonly clusterEpoch: number;
  readonly group: number;
  readonly incarnation: number;
  /** MsgSnap with the index, term and configuration of the snapshot, without data. */
  readonly message: Message;
  /** Size of the whole content, in bytes. */
  readonly size: number;
  /** CRC32C of the whole content. */
  readonly checksum: number;
  /** Offset in the content at which the stream begins. Above 0, it resumes an earlier transfer. */
  readonly offset: number;
  /** The size of the files that restoring it writes, which may be far larger than `size`. */
  readonly restoredBytes?: number | undefined;
  /**
   * Only with `restoredBytes`: the id of a snapshot that is sent while it is read. `size` then
   * equals `offset`, `checksum` is 0, and a mark with the checksum follows the content.
   */
  readonly streamedId?: number | undefined;
}

/**
 * The result of a snapshot stream. `installed`: done, or no longer needed. `resume`: the receiver has the content up to
 * `offset`; continue from there in a new stream. `refused`: see `error`.
 */
export interface SnapshotStreamAnswer {
  readonly status: (typeof STATUSES)[number];
  /** The receiver's term in the group. The sender adopts a higher one. */
  readonly term: number;
  /** Only for `resume`, otherwise 0. */
  readonly offset: number;
  /** Only for `refused`, encoded by `encodeError`; otherwise empty. */
  readonly error: Uint8Array;
}

const SNAP_MESSAGE: Codec<Message> = {
  write: (writer, message) => {
    invariant(message.type === SNAP, () => `a snapshot stream needs a MsgSnap, got message type ${message.type}`);
    writer.varint(message.from);
    writer.varint(message.to);
    writeMessage(writer, message, message.from);
  },
  read: (reader) => {
    const message = readMessage(reader, reader.varint(), reader.varint());
    return message.type === SNAP ? message : reader.fail(`expected a MsgSnap, got message type ${message.type}`);
  },
};

const HEADER = firstVersion(
  'the header of a snapshot',
  refine(
    struct<SnapshotStreamHeader>({
      clusterEpoch: varint,
      group: varint,
      incarnation: varint,
      size: varint,
      checksum: u32,
      offset: varint,
      message: SNAP_MESSAGE,
      restoredBytes: trailing(varint),
      streamedId: trailing(varint),
    }),
    ({ offset, size }) => (offset > size ? `offset ${offset} is beyond the size of ${size} bytes` : undefined),
  ),
);

const ANSWER = firstVersion(
  'the answer to a snapshot',
  struct<SnapshotStreamAnswer>({ status: oneOf('status', STATUSES), term: varint, offset: varint, error: blob() }),
);

export function encodeSnapshotStreamHeader(header: SnapshotStreamHeader): Uint8Array {
  return encode(HEADER, header);
}

/** Decodes a header. @throws {FlotillaError} MalformedFrame, IncompatibleVersion */
export function decodeSnapshotStreamHeader(bytes: Uint8Array): SnapshotStreamHeader {
  return decodeAll('header of a snapshot', bytes, HEADER.read);
}

export function encodeSnapshotStreamAnswer(answer: SnapshotStreamAnswer): Uint8Array {
  return encode(ANSWER, answer);
}

/** Decodes an answer. @throws {FlotillaError} MalformedFrame, IncompatibleVersion */
export function decodeSnapshotStreamAnswer(bytes: Uint8Array): SnapshotStreamAnswer {
  return decodeAll('answer to a snapshot', bytes, ANSWER.read);
}
