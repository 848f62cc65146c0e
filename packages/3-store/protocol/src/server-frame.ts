import { type ByteReader, ByteWriter, MalformedBytes } from '@flotilla/bytes';
import { SHARED_BYTES } from '@flotilla/bytes/internal';
import { decodeError, encodeError, type FlotillaError } from '@flotilla/errors/internal';
import { AnswerKind, tagged, writeAnswer } from './answer-codec.js';
import { malformedAsFrame } from './command-codec.js';
import type { CommandAnswer } from './operation.js';
import { readWatchEvent, WATCH_EVENT_BYTES_MIN, type WatchEvent } from './watch-event.js';
import type { ServerMessage, WatchEventsMessage } from './messages.js';
import { FRAME_HEADER, FrameWriter, readFrame, readMessage } from './message-frame.js';
import * as Code from './message-codes.js';

/** One for all connections, or each would keep an array as long as its longest answer. */
const ANSWER_BODY = /* @__PURE__ */ new ByteWriter(0);

export class ServerFrameWriter extends FrameWriter {
  /** Takes the last message, which begins at `offset`, as a frame of its own. The frame may be kept for long. */
  takeLast(offset: number): Uint8Array | undefined {
    // A short frame is copied, or it would keep the array in memory that it shares with those of other connections.
    if (offset === 0) return this.length < SHARED_BYTES ? this.take()?.slice() : this.take();
    const frame = this.writer.view().slice(offset - FRAME_HEADER.length);
    frame.set(FRAME_HEADER);
    this.writer.truncate(offset);
    return frame;
  }

  /** An answer that is already encoded: the result of a session's state machine. */
  answer(id: number, body: Uint8Array): void {
    this.begin(Code.SERVER_ANSWER, id);
    this.writer.bytes(body);
  }

  /** The answer of a read. */
  readAnswer(id: number, answer: CommandAnswer): void {
    this.answer(id, this.bodyOf(answer));
  }

  /** The body of a read's answer. It is valid until the next call on any writer. */
  bodyOf(answer: CommandAnswer): Uint8Array {
    ANSWER_BODY.reset();
    ANSWER_BODY.u8(Code.ANSWER_OK);
    writeAnswer(ANSWER_BODY, answer);
    return ANSWER_BODY.view();
  }

  error(id: number, error: unknown): void {
    this.answer(id, tagged(Code.ANSWER_ERROR, encodeError(error)));
  }

  watchStarted(id: number, nextRevision: number, group?: number): void {
    this.begin(Code.SERVER_WATCH_STARTED, id, group);
    this.writer.varint(nextRevision);
  }

  /** `events`: each encoded by `writeWatchEvent`. */
  watchEvents(id: number, through: number, partial: boolean, events: readonly Uint8Array[], group?: number): void {
    this.begin(Code.SERVER_WATCH_EVENTS, id, group);
    this.writer.varint(through);
    this.writer.boolean(partial);
    this.writer.varint(events.length);
    for (const event of events) this.writer.raw(event);
  }

  watchProgress(id: number, through: number, group?: number): void {
    this.begin(Code.SERVER_WATCH_PROGRESS, id, group);
    this.writer.varint(through);
  }

  watchEnded(id: number, error: unknown, group?: number): void {
    this.begin(Code.SERVER_WATCH_ENDED, id, group);
    this.writer.bytes(encodeError(error));
  }
}

/** Calls back with each message of a server's frame, in order. The same rules as for `readClientFrame`. */
export function readServerFrame(frame: Uint8Array, take: (message: ServerMessage) => void): void {
  readFrame(frame, (reader) => take(readMessage(reader, reader.u8(), readServerMessage)));
}

function readServerMessage(reader: ByteReader, kind: number, id: number): ServerMessage {
  switch (kind) {
    case Code.SERVER_ANSWER:
      return { kind: 'answer', id, body: reader.bytes() };
    case Code.SERVER_WATCH_STARTED:
      return { kind: 'watchStarted', id, nextRevision: reader.varint() };
    case Code.SERVER_WATCH_EVENTS:
      return readWatchEvents(reader, id);
    case Code.SERVER_WATCH_PROGRESS:
      return { kind: 'watchProgress', id, through: reader.varint() };
    case Code.SERVER_WATCH_ENDED:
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
  if (body[0] === Code.ANSWER_OK) return body.subarray(1);
  throw refusalOf(body) ?? malformedAsFrame(new MalformedBytes('a body that begins with neither 0 nor 1', 0), 'answer');
}

/** The error in the body of an answer, if the request was refused before its command ran. */
export function refusalOf(body: Uint8Array): FlotillaError | undefined {
  return body[0] === Code.ANSWER_ERROR ? decodeError(body.subarray(1)) : undefined;
}

/** Whether the body of an answer carries an error: a refusal, or that of the command. */
export function isErrorBody(body: Uint8Array): boolean {
  return body[0] !== Code.ANSWER_OK || body[1] === AnswerKind.error;
}
