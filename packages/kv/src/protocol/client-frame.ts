import { ByteReader, ByteWriter, MalformedBytes } from '@flotilla/bytes';
import { SHARED_BYTES } from '@flotilla/bytes/internal';
import { decodeError, encodeError, type FlotillaError } from '@flotilla/errors';
import { FrameKind } from '@flotilla/wire';
import { AnswerKind, tagged, writeAnswer } from './answer-codec.js';
import { malformedAsFrame } from './command-codec.js';
import { readFlags } from './operation-codec.js';
import type { KeyRange } from './key-range.js';
import { KEY_BYTES_MAX } from './limits.js';
import type { CommandAnswer } from './operation.js';
import { readWatchEvent, WATCH_EVENT_BYTES_MIN, type WatchEvent } from './watch-event.js';

/**
 * Data travels on the ordered lane of a connection, in both directions. One frame holds all messages of a turn: the
 * byte `FrameKind.Opaque`, a version byte, then the messages. A message has a kind byte, a varint id, and the fields of
 * its kind. The client chooses the ids, and may reuse one after its answer or the end of its watch has arrived.
 */
export const CLIENT_FRAME_VERSION = 1;

/** Bytes after which a sender closes a frame and begins another; one message may be longer. */
export const CLIENT_FRAME_BYTES_TARGET = 262_144;

/**
 * How fresh a read must be. `linearizable`: the group's leader answers, and includes all acknowledged writes.
 * `follower`: the same guarantee, from any replica. `stale`: the replica answers from its local state.
 */
export type Consistency = 'linearizable' | 'follower' | 'stale';

const CONSISTENCIES: readonly Consistency[] = ['linearizable', 'follower', 'stale'];

/** Proposes a session envelope (wire's `encodeSessionEnvelope`) to a group. Answered by `answer`. */
export interface ProposeMessage {
  readonly kind: 'propose';
  readonly id: number;
  readonly group: number;
  /** Wraps a command, or opens or ends a session. */
  readonly envelope: Uint8Array;
}

/** Reads from a group: an encoded command whose operation is a range. Answered by `answer`. */
export interface ReadMessage {
  readonly kind: 'read';
  readonly id: number;
  readonly group: number;
  readonly consistency: Consistency;
  readonly command: Uint8Array;
}

/** Cancels the request `id`. It may stay unanswered, and a proposal may still be applied. */
export interface CancelMessage {
  readonly kind: 'cancel';
  readonly id: number;
}

/** The keys and events to watch. */
export interface WatchSpec {
  readonly keyspace: number;
  readonly range: KeyRange;
  /** The first revision to watch, which may be in the future; 0: only future events. */
  readonly startRevision: number;
  /** Events include the previous pair. */
  readonly prevKv: boolean;
  /** Leaves out puts. */
  readonly noPut: boolean;
  /** Leaves out deletes. */
  readonly noDelete: boolean;
  /** Leaves out the keys of machines. It is not sent: whoever has checked the token drops those events. */
  readonly hidesMachines?: boolean;
  /** See `Command.splits`. */
  readonly splits?: number;
}

/** Begins a watch. Answered by `watchStarted`, or by `watchEnded`. */
export interface WatchMessage extends WatchSpec {
  readonly kind: 'watch';
  readonly id: number;
  readonly group: number;
  /** Sends `watchProgress` at intervals while there are no events. */
  readonly progress: boolean;
}

/** Cancels a watch. Events in flight may still arrive, but no `watchEnded`. */
export interface UnwatchMessage {
  readonly kind: 'unwatch';
  readonly id: number;
}

/** Asks for one `watchProgress`, which comes as soon as the watch has all events up to the replica's present revision. */
export interface ProgressMessage {
  readonly kind: 'progress';
  readonly id: number;
}

/** A message from client to server. */
export type ClientMessage =
  | ProposeMessage
  | ReadMessage
  | CancelMessage
  | WatchMessage
  | UnwatchMessage
  | ProgressMessage;

/**
 * The answer to `propose` and `read`: the byte 0 and the input of `decodeAnswer` (empty if a session was opened or
 * ended), or the byte 1 and an encoded error. `answerOf` unpacks it.
 */
export interface AnswerMessage {
  readonly kind: 'answer';
  readonly id: number;
  readonly body: Uint8Array;
}

/** A watch began: its first event has at least revision `nextRevision`. */
export interface WatchStartedMessage {
  readonly kind: 'watchStarted';
  readonly id: number;
  readonly nextRevision: number;
}

/** Events of a watch, in order. */
export interface WatchEventsMessage {
  readonly kind: 'watchEvents';
  readonly id: number;
  /** All events up to and including this revision have now been sent. An interrupted watch resumes at `through` + 1. */
  readonly through: number;
  /** The last events belong to the incomplete revision `through` + 1. Buffer them until it is complete. */
  readonly partial: boolean;
  readonly events: readonly WatchEvent[];
}

/** All events up to and including `through` were sent. */
export interface WatchProgressMessage {
  readonly kind: 'watchProgress';
  readonly id: number;
  readonly through: number;
}

/** A watch has ended. Compacted names the earliest possible start; other errors say where or when to retry. */
export interface WatchEndedMessage {
  readonly kind: 'watchEnded';
  readonly id: number;
  readonly error: FlotillaError;
}

/** A message from server to client. */
export type ServerMessage =
  | AnswerMessage
  | WatchStartedMessage
  | WatchEventsMessage
  | WatchProgressMessage
  | WatchEndedMessage;

/** The kinds of message, by their sender. */
const CLIENT_PROPOSE = 1;
const CLIENT_READ = 2;
const CLIENT_CANCEL = 3;
const CLIENT_WATCH = 4;
const CLIENT_UNWATCH = 5;
const CLIENT_PROGRESS = 6;

const SERVER_ANSWER = 1;
const SERVER_WATCH_STARTED = 2;
const SERVER_WATCH_EVENTS = 3;
const SERVER_WATCH_PROGRESS = 4;
const SERVER_WATCH_ENDED = 5;

/** Added to the kind of a message that the server may forward. */
const MAY_RELAY = 64;

const WATCH_HAS_END = 1;
const WATCH_PREV_KV = 2;
const WATCH_NO_PUT = 4;
const WATCH_NO_DELETE = 8;
const WATCH_PROGRESS = 16;
const WATCH_HAS_SPLITS = 32;
const WATCH_FLAGS = 63;

/** The first byte of an answer's body. */
const ANSWER_OK = 0;
const ANSWER_ERROR = 1;

const FRAME_HEADER = /* @__PURE__ */ Uint8Array.of(FrameKind.Opaque, CLIENT_FRAME_VERSION);

/** Collects the messages of one direction in frames. `take` returns the frame and starts the next. */
class FrameWriter {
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

  /** Takes the last message, which begins at `offset`, as a frame of its own. The frame may be kept for long. */
  takeLast(offset: number): Uint8Array | undefined {
    // A short frame is copied, or it would keep the array in memory that it shares with those of other connections.
    if (offset === 0) return this.length < SHARED_BYTES ? this.take()?.slice() : this.take();
    const frame = this.writer.view().slice(offset - FRAME_HEADER.length);
    frame.set(FRAME_HEADER);
    this.writer.truncate(offset);
    return frame;
  }

  /** Begins a frame, unless one is begun. A frame that stays without messages is a heartbeat. */
  beginFrame(): void {
    if (this.writer.length > 0) return;
    this.writer.reserveShared(Math.min(CLIENT_FRAME_BYTES_TARGET, Math.max(256, this.#lastLength)));
    this.writer.raw(FRAME_HEADER);
  }

  protected begin(kind: number, id: number): void {
    this.lastId = id;
    this.beginFrame();
    this.writer.u8(kind);
    this.writer.varint(id);
  }
}

export class ClientFrameWriter extends FrameWriter {
  /** While it is set, the server may forward the messages that are written. Only for a server that announced a relay. */
  mayRelay = false;

  protected override begin(kind: number, id: number): void {
    super.begin(this.mayRelay ? kind | MAY_RELAY : kind, id);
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

  cancel(id: number): void {
    this.begin(CLIENT_CANCEL, id);
  }

  watch(message: Omit<WatchMessage, 'kind'>): void {
    const { range, splits = 0 } = message;
    this.begin(CLIENT_WATCH, message.id);
    this.writer.varint(message.group);
    this.writer.u8(
      (range.end === undefined ? 0 : WATCH_HAS_END) |
        (message.prevKv ? WATCH_PREV_KV : 0) |
        (message.noPut ? WATCH_NO_PUT : 0) |
        (message.noDelete ? WATCH_NO_DELETE : 0) |
        (message.progress ? WATCH_PROGRESS : 0) |
        (splits > 0 ? WATCH_HAS_SPLITS : 0),
    );
    this.writer.varint(message.keyspace);
    this.writer.varint(message.startRevision);
    this.writer.bytes(range.key);
    if (range.end !== undefined) this.writer.bytes(range.end);
    if (splits > 0) this.writer.varint(splits);
  }

  unwatch(id: number): void {
    this.begin(CLIENT_UNWATCH, id);
  }

  progress(id: number): void {
    this.begin(CLIENT_PROGRESS, id);
  }
}

/** One for all connections, or each would keep an array as long as its longest answer. */
const ANSWER_BODY = /* @__PURE__ */ new ByteWriter(0);

export class ServerFrameWriter extends FrameWriter {
  /** An answer that is already encoded: the result of a session's state machine. */
  answer(id: number, body: Uint8Array): void {
    this.begin(SERVER_ANSWER, id);
    this.writer.bytes(body);
  }

  /** The answer of a read. */
  readAnswer(id: number, answer: CommandAnswer): void {
    this.answer(id, this.bodyOf(answer));
  }

  /** The body of a read's answer. It is valid until the next call on any writer. */
  bodyOf(answer: CommandAnswer): Uint8Array {
    ANSWER_BODY.reset();
    ANSWER_BODY.u8(ANSWER_OK);
    writeAnswer(ANSWER_BODY, answer);
    return ANSWER_BODY.view();
  }

  error(id: number, error: unknown): void {
    this.answer(id, tagged(ANSWER_ERROR, encodeError(error)));
  }

  watchStarted(id: number, nextRevision: number): void {
    this.begin(SERVER_WATCH_STARTED, id);
    this.writer.varint(nextRevision);
  }

  /** `events`: each encoded by `writeWatchEvent`. */
  watchEvents(id: number, through: number, partial: boolean, events: readonly Uint8Array[]): void {
    this.begin(SERVER_WATCH_EVENTS, id);
    this.writer.varint(through);
    this.writer.boolean(partial);
    this.writer.varint(events.length);
    for (const event of events) this.writer.raw(event);
  }

  watchProgress(id: number, through: number): void {
    this.begin(SERVER_WATCH_PROGRESS, id);
    this.writer.varint(through);
  }

  watchEnded(id: number, error: unknown): void {
    this.begin(SERVER_WATCH_ENDED, id);
    this.writer.bytes(encodeError(error));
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
    take(readClientMessage(reader, kind & ~MAY_RELAY), (kind & MAY_RELAY) !== 0);
  });
}

/** Calls back with each message of a server's frame, in order. The same rules as for `readClientFrame`. */
export function readServerFrame(frame: Uint8Array, take: (message: ServerMessage) => void): void {
  readFrame(frame, (reader) => take(readServerMessage(reader)));
}

function readFrame(frame: Uint8Array, next: (reader: ByteReader) => void): void {
  const reader = new ByteReader(frame);
  try {
    if (reader.u8() !== FrameKind.Opaque) reader.fail('not a frame of the key-value protocol');
    const version = reader.u8();
    if (version !== CLIENT_FRAME_VERSION) reader.fail(`frame of version ${version}`);
    while (reader.remaining > 0) next(reader);
  } catch (error) {
    throw malformedAsFrame(error, 'key-value frame');
  }
}

function readClientMessage(reader: ByteReader, kind: number): ClientMessage {
  const id = reader.varint();
  switch (kind) {
    case CLIENT_PROPOSE:
      return { kind: 'propose', id, group: reader.varint(), envelope: reader.bytes() };
    case CLIENT_READ: {
      const group = reader.varint();
      const consistency = CONSISTENCIES[reader.u8()] ?? reader.fail('unknown consistency');
      return { kind: 'read', id, group, consistency, command: reader.bytes() };
    }
    case CLIENT_CANCEL:
      return { kind: 'cancel', id };
    case CLIENT_WATCH:
      return readWatch(reader, id);
    case CLIENT_UNWATCH:
      return { kind: 'unwatch', id };
    case CLIENT_PROGRESS:
      return { kind: 'progress', id };
    default:
      return reader.fail(`unknown kind of message ${kind}`);
  }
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
  };
}

function readServerMessage(reader: ByteReader): ServerMessage {
  const kind = reader.u8();
  const id = reader.varint();
  switch (kind) {
    case SERVER_ANSWER:
      return { kind: 'answer', id, body: reader.bytes() };
    case SERVER_WATCH_STARTED:
      return { kind: 'watchStarted', id, nextRevision: reader.varint() };
    case SERVER_WATCH_EVENTS:
      return readWatchEvents(reader, id);
    case SERVER_WATCH_PROGRESS:
      return { kind: 'watchProgress', id, through: reader.varint() };
    case SERVER_WATCH_ENDED:
      return { kind: 'watchEnded', id, error: decodeError(reader.bytes()) };
    default:
      return reader.fail(`unknown kind of message ${kind}`);
  }
}

function readWatchEvents(reader: ByteReader, id: number): WatchEventsMessage {
  const through = reader.varint();
  const partial = reader.boolean();
  const events: WatchEvent[] = [];
  for (let left = reader.count(WATCH_EVENT_BYTES_MIN); left > 0; left--) events.push(readWatchEvent(reader));
  return { kind: 'watchEvents', id, through, partial, events };
}

/**
 * Unpacks the body of an answer into the bytes for `decodeAnswer`. Empty if a session was opened or ended.
 *
 * @throws {FlotillaError} the error that the answer carries, or MalformedFrame.
 */
export function answerOf(body: Uint8Array): Uint8Array {
  if (body[0] === ANSWER_OK) return body.subarray(1);
  throw refusalOf(body) ?? malformedAsFrame(new MalformedBytes('a body that begins with neither 0 nor 1', 0), 'answer');
}

/** The error in the body of an answer, if the request was refused before its command ran. */
export function refusalOf(body: Uint8Array): FlotillaError | undefined {
  return body[0] === ANSWER_ERROR ? decodeError(body.subarray(1)) : undefined;
}

/** Whether the body of an answer carries an error: a refusal, or that of the command. */
export function isErrorBody(body: Uint8Array): boolean {
  return body[0] !== ANSWER_OK || body[1] === AnswerKind.error;
}
