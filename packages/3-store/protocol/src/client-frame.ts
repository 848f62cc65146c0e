import { type ByteReader, struct, varint } from '@flotilla/bytes/internal';
import { GROUP_READS, groupList, type GroupRead } from './merged-read.js';
import { readFlags } from './operation-codec.js';
import { KEY_BYTES_MAX } from './limits.js';
import type { ClientMessage, Consistency, GroupStart, WatchMessage } from './messages.js';
import { FrameWriter, readFrame, readMessage } from './message-frame.js';
import * as Code from './message-codes.js';

const CONSISTENCIES: readonly Consistency[] = ['linearizable', 'follower', 'stale'];

const GROUP_STARTS = groupList(struct<GroupStart>({ group: varint, splits: varint, startRevision: varint }));

export class ClientFrameWriter extends FrameWriter {
  /**
   * While it is set, the server may forward the messages that are written. Only for a server that announced a relay.
   */
  mayRelay = false;

  protected override begin(kind: number, id: number, group?: number): void {
    super.begin(this.mayRelay ? kind | Code.MAY_RELAY : kind, id, group);
  }

  propose(id: number, group: number, envelope: Uint8Array): void {
    this.begin(Code.CLIENT_PROPOSE, id);
    this.writer.varint(group);
    this.writer.bytes(envelope);
  }

  read(id: number, group: number, consistency: Consistency, command: Uint8Array): void {
    this.begin(Code.CLIENT_READ, id);
    this.writer.varint(group);
    this.writer.u8(CONSISTENCIES.indexOf(consistency));
    this.writer.bytes(command);
  }

  /** One read for many groups. */
  mergedRead(id: number, groups: readonly GroupRead[], consistency: Consistency, command: Uint8Array): void {
    this.begin(Code.CLIENT_MERGED_READ, id);
    GROUP_READS.write(this.writer, groups);
    this.writer.u8(CONSISTENCIES.indexOf(consistency));
    this.writer.bytes(command);
  }

  cancel(id: number): void {
    this.begin(Code.CLIENT_CANCEL, id);
  }

  watch(message: Omit<WatchMessage, 'kind'>): void {
    const { range, groups, splits = 0 } = message;
    this.begin(Code.CLIENT_WATCH, message.id);
    this.writer.varint(message.group);
    this.writer.u8(
      (range.end === undefined ? 0 : Code.WATCH_HAS_END) |
        (message.prevKv ? Code.WATCH_PREV_KV : 0) |
        (message.noPut ? Code.WATCH_NO_PUT : 0) |
        (message.noDelete ? Code.WATCH_NO_DELETE : 0) |
        (message.progress ? Code.WATCH_PROGRESS : 0) |
        (splits > 0 ? Code.WATCH_HAS_SPLITS : 0) |
        (groups === undefined ? 0 : Code.WATCH_HAS_GROUPS),
    );
    this.writer.varint(message.keyspace);
    this.writer.varint(message.startRevision);
    this.writer.bytes(range.key);
    if (range.end !== undefined) this.writer.bytes(range.end);
    if (splits > 0) this.writer.varint(splits);
    if (groups !== undefined) GROUP_STARTS.write(this.writer, groups);
  }

  watchMore(id: number, groups: readonly GroupStart[]): void {
    this.begin(Code.CLIENT_WATCH_MORE, id);
    GROUP_STARTS.write(this.writer, groups);
  }

  unwatch(id: number, group?: number): void {
    this.begin(Code.CLIENT_UNWATCH, id, group);
  }

  progress(id: number, group?: number): void {
    this.begin(Code.CLIENT_PROGRESS, id, group);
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
    take(readMessage(reader, kind & ~Code.MAY_RELAY, readClientMessage), (kind & Code.MAY_RELAY) !== 0);
  });
}

function readClientMessage(reader: ByteReader, kind: number, id: number): ClientMessage {
  switch (kind) {
    case Code.CLIENT_PROPOSE:
      return { kind: 'propose', id, group: reader.varint(), envelope: reader.bytes() };
    case Code.CLIENT_READ:
      return {
        kind: 'read',
        id,
        group: reader.varint(),
        consistency: readConsistency(reader),
        command: reader.bytes(),
      };
    case Code.CLIENT_MERGED_READ: {
      const groups = GROUP_READS.read(reader);
      return { kind: 'read', id, group: 0, groups, consistency: readConsistency(reader), command: reader.bytes() };
    }
    case Code.CLIENT_CANCEL:
      return { kind: 'cancel', id };
    case Code.CLIENT_WATCH:
      return readWatch(reader, id);
    case Code.CLIENT_WATCH_MORE:
      return { kind: 'watchMore', id, groups: GROUP_STARTS.read(reader) };
    case Code.CLIENT_UNWATCH:
      return { kind: 'unwatch', id };
    case Code.CLIENT_PROGRESS:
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
  const flags = readFlags(reader, Code.WATCH_FLAGS);
  const keyspace = reader.varint();
  const startRevision = reader.varint();
  const key = reader.bytes(KEY_BYTES_MAX);
  const end = (flags & Code.WATCH_HAS_END) === 0 ? undefined : reader.bytes(KEY_BYTES_MAX);
  return {
    kind: 'watch',
    id,
    group,
    keyspace,
    range: { key, end },
    startRevision,
    prevKv: (flags & Code.WATCH_PREV_KV) !== 0,
    noPut: (flags & Code.WATCH_NO_PUT) !== 0,
    noDelete: (flags & Code.WATCH_NO_DELETE) !== 0,
    progress: (flags & Code.WATCH_PROGRESS) !== 0,
    ...((flags & Code.WATCH_HAS_SPLITS) === 0 ? {} : { splits: reader.varint() }),
    ...((flags & Code.WATCH_HAS_GROUPS) === 0 ? {} : { groups: GROUP_STARTS.read(reader) }),
  };
}
