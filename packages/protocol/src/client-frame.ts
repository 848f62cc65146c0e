import type { ByteReader } from '@flotilla/bytes';
import { struct, varint } from '@flotilla/bytes/internal';
import { GROUP_READS, groupList, type GroupRead } from './merged-read.js';
import { readFlags } from './operation-codec.js';
import { KEY_BYTES_MAX } from './limits.js';
import type { ClientMessage, Consistency, GroupStart, WatchMessage } from './messages.js';
import { FrameWriter, readFrame, readMessage } from './message-frame.js';

const CONSISTENCIES: readonly Consistency[] = ['linearizable', 'follower', 'stale'];

/** The kinds of message that a client sends. */
const CLIENT_PROPOSE = 1;
const CLIENT_READ = 2;
const CLIENT_CANCEL = 3;
const CLIENT_WATCH = 4;
const CLIENT_UNWATCH = 5;
const CLIENT_PROGRESS = 6;
const CLIENT_MERGED_READ = 7;
const CLIENT_WATCH_MORE = 8;

/** Added to the kind of a message that the server may forward. */
const MAY_RELAY = 64;

const WATCH_HAS_END = 1;
const WATCH_PREV_KV = 2;
const WATCH_NO_PUT = 4;
const WATCH_NO_DELETE = 8;
const WATCH_PROGRESS = 16;
const WATCH_HAS_SPLITS = 32;
const WATCH_HAS_GROUPS = 64;
const WATCH_FLAGS = 127;

const GROUP_STARTS = groupList(struct<GroupStart>({ group: varint, splits: varint, startRevision: varint }));

export class ClientFrameWriter extends FrameWriter {
  /**
   * While it is set, the server may forward the messages that are written. Only for a server that announced a relay.
   */
  mayRelay = false;

  protected override begin(kind: number, id: number, group?: number): void {
    super.begin(this.mayRelay ? kind | MAY_RELAY : kind, id, group);
  }

  propose(id: number, group: number, envelope: Uint8Array): void {
    this.begin(CLIENT_PROPOSE, id);
    this.writer.varint(group);
    this.writer.bytes(envelope);
  }

  read(id: number, group: number, consistency: Consistency, command: Uint8Array): void {
    this.begin(CLIENT_READ, id);
    this.writer.varint(group);
    this.writer.u8(CONSISTENCIES.indexOf(consistency));
    this.writer.bytes(command);
  }

  /** One read for many groups. Only for a server of release 0.7 or later. */
  mergedRead(id: number, groups: readonly GroupRead[], consistency: Consistency, command: Uint8Array): void {
    this.begin(CLIENT_MERGED_READ, id);
    GROUP_READS.write(this.writer, groups);
    this.writer.u8(CONSISTENCIES.indexOf(consistency));
    this.writer.bytes(command);
  }

  cancel(id: number): void {
    this.begin(CLIENT_CANCEL, id);
  }

  watch(message: Omit<WatchMessage, 'kind'>): void {
    const { range, groups, splits = 0 } = message;
    this.begin(CLIENT_WATCH, message.id);
    this.writer.varint(message.group);
    this.writer.u8(
      (range.end === undefined ? 0 : WATCH_HAS_END) |
        (message.prevKv ? WATCH_PREV_KV : 0) |
        (message.noPut ? WATCH_NO_PUT : 0) |
        (message.noDelete ? WATCH_NO_DELETE : 0) |
        (message.progress ? WATCH_PROGRESS : 0) |
        (splits > 0 ? WATCH_HAS_SPLITS : 0) |
        (groups === undefined ? 0 : WATCH_HAS_GROUPS),
    );
    this.writer.varint(message.keyspace);
    this.writer.varint(message.startRevision);
    this.writer.bytes(range.key);
    if (range.end !== undefined) this.writer.bytes(range.end);
    if (splits > 0) this.writer.varint(splits);
    if (groups !== undefined) GROUP_STARTS.write(this.writer, groups);
  }

  watchMore(id: number, groups: readonly GroupStart[]): void {
    this.begin(CLIENT_WATCH_MORE, id);
    GROUP_STARTS.write(this.writer, groups);
  }

  unwatch(id: number, group?: number): void {
    this.begin(CLIENT_UNWATCH, id, group);
  }

  progress(id: number, group?: number): void {
    this.begin(CLIENT_PROGRESS, id, group);
  }
}

/**
 * Calls `take` for each message of a client's frame, up to the first malformed one. Bytes are views of the frame.
 *
 * @throws {FlotillaError} MalformedFrame, or whatever `take` throws
 */
export function readClientFrame(frame: Uint8Array, take: (message: ClientMessage, mayRelay: boolean) => void): void {
  readFrame(frame, (reader) => {
    const kind = reader.u8();
    take(readMessage(reader, kind & ~MAY_RELAY, readClientMessage), (kind & MAY_RELAY) !== 0);
  });
}

function readClientMessage(reader: ByteReader, kind: number, id: number): ClientMessage {
  switch (kind) {
    case CLIENT_PROPOSE:
      return { kind: 'propose', id, group: reader.varint(), envelope: reader.bytes() };
    case CLIENT_READ:
      return {
        kind: 'read',
        id,
        group: reader.varint(),
        consistency: readConsistency(reader),
        command: reader.bytes(),
      };
    case CLIENT_MERGED_READ: {
      const groups = GROUP_READS.read(reader);
      return { kind: 'read', id, group: 0, groups, consistency: readConsistency(reader), command: reader.bytes() };
    }
    case CLIENT_CANCEL:
      return { kind: 'cancel', id };
    case CLIENT_WATCH:
      return readWatch(reader, id);
    case CLIENT_WATCH_MORE:
      return { kind: 'watchMore', id, groups: GROUP_STARTS.read(reader) };
    case CLIENT_UNWATCH:
      return { kind: 'unwatch', id };
    case CLIENT_PROGRESS:
      return { kind: 'progress', id };
    default:
      return reader.fail(`unknown kind of message ${kind}`);
  }
}

function readConsistency(reader: ByteReader): Consistency {
  return CONSISTENCIES[reader.u8()] ?? reader.fail('unknown consistency');
}

function readWatch(reader: ByteReader, id: number): WatchMessage {
  const group = reader.varint();
  const flags = readFlags(reader, WATCH_FLAGS);
  const keyspace = reader.varint();
  const startRevision = reader.varint();
  const key = reader.bytes(KEY_BYTES_MAX);
  const end = (flags & WATCH_HAS_END) === 0 ? undefined : reader.bytes(KEY_BYTES_MAX);
  return {
    kind: 'watch',
    id,
    group,
    keyspace,
    range: { key, end },
    startRevision,
    prevKv: (flags & WATCH_PREV_KV) !== 0,
    noPut: (flags & WATCH_NO_PUT) !== 0,
    noDelete: (flags & WATCH_NO_DELETE) !== 0,
    progress: (flags & WATCH_PROGRESS) !== 0,
    ...((flags & WATCH_HAS_SPLITS) === 0 ? {} : { splits: reader.varint() }),
    ...((flags & WATCH_HAS_GROUPS) === 0 ? {} : { groups: GROUP_STARTS.read(reader) }),
  };
}
