import { isError, overloaded } from '@flotilla/errors/internal';
import { CLIENT_FRAME_BYTES_TARGET, ServerFrameWriter } from '@flotilla/protocol/internal';
import { type Connection, defaultTransportLimits, FrameScheduler } from '@flotilla/transport/internal';
import type { TurnQueue } from './turn-queue.js';

const RESOLVED = Promise.resolve();
/** Shares of the queue. They are far apart, because a watch that resumes may have to read a long revision again. */
const BUSY_PAUSE_SHARE = 3 / 4;
const RESUME_SHARE = 1 / 4;
/** A frame of this size does not wait for its turn, which bounds the memory of a crowd's frames. */
const WAITING_BYTES_MAX = 16_384;

/**
 * The outgoing messages of a connection. Messages of one turn are sent in one frame. Those for which the link has no
 * room are held, so that a short answer passes long ones. A client that does not read is disconnected.
 */
export class SendBuffer {
  /** The writer for messages. Call `written` or `eventsWritten` after each. */
  readonly writer: ServerFrameWriter = new ServerFrameWriter();
  readonly #connection: Connection;
  readonly #unsentBytesMax: number;
  /** Held bytes that would otherwise be in the connection's queue. They do not count as unsent. */
  readonly #queueBytes: number;
  readonly #flush = (): void => this.flush();
  readonly #fanOut: TurnQueue;
  readonly #turnCame = (): void => {
    this.#awaitsTurn = false;
    this.#flushSoon();
  };
  #awaitsTurn = false;
  #scheduler: FrameScheduler;
  /** Where the next message begins in the writer. */
  #offset = 0;
  #scheduled = false;
  #hasPaused = false;

  /** @param fanOut Shared by all connections of the server */
  constructor(connection: Connection, unsentBytesMax: number, fanOut: TurnQueue) {
    this.#fanOut = fanOut;
    this.#connection = connection;
    this.#unsentBytesMax = unsentBytesMax;
    this.#queueBytes = (connection.flow?.roomBytes ?? Infinity) < Infinity ? defaultTransportLimits.queuedBytesMax : 0;
    this.#scheduler = new FrameScheduler(connection);
  }

  /** The share of the room for unsent frames that is taken. */
  get fullness(): number {
    return (this.#scheduler.heldBytes - this.#queueBytes) / this.#unsentBytesMax;
  }

  /** Whether a watch must pause until `drained` returns true. Busy watches pause first, so that quiet ones go on. */
  pauses(id: number): boolean {
    const { heldBytes } = this.#scheduler;
    const pauses =
      heldBytes > this.#queueBytes * BUSY_PAUSE_SHARE && (heldBytes > this.#queueBytes || this.#scheduler.holds(id));
    this.#hasPaused ||= pauses;
    return pauses;
  }

  /** Schedules the written message for the end of this turn, or sends it at once if the frame is full. */
  written(): void {
    this.#admit();
    this.#flushSoon();
  }

  /**
   * Like `written`, for a message that a whole crowd may get at once. The connections take turns, and the events that
   * come meanwhile join the frame. So a server that falls behind needs fewer writes for each event.
   */
  eventsWritten(): void {
    this.#admit();
    this.#flushInTurn();
  }

  /** Sends a frame even if there is no message, unless earlier frames still wait for the link. */
  heartbeat(): void {
    if (this.#scheduler.heldBytes > 0 || this.#connection.queued.frames > 0) return;
    this.writer.beginFrame();
    this.#offset = this.writer.length;
    this.#flushInTurn();
  }

  #admit(): void {
    const { writer } = this;
    if (!this.#scheduler.admit(writer.length - this.#offset)) {
      const frame = writer.takeLast(this.#offset);
      this.#scheduler.hold(writer.lastId, frame?.length ?? 0, () => frame);
    }
    this.#offset = writer.length;
    if (writer.length >= CLIENT_FRAME_BYTES_TARGET || this.fullness > 1) this.flush();
  }

  #flushInTurn(): void {
    if (this.writer.length >= WAITING_BYTES_MAX) this.#flushSoon();
    if (this.#scheduled || this.#awaitsTurn) return;
    this.#awaitsTurn = true;
    this.#fanOut.run(this.#turnCame);
  }

  #flushSoon(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    void RESOLVED.then(this.#flush);
  }

  /** Sends the current frame, and held messages as far as there is room. */
  flush(): void {
    this.#scheduled = false;
    this.#offset = 0;
    try {
      this.#scheduler.flush(this.writer.take());
      if (this.fullness > 1) throw overloaded('answers that the client does not read, in bytes', this.#unsentBytesMax);
    } catch (error) {
      this.drop();
      this.#connection.destroy(isError(error) ? error : new Error(String(error)));
    }
  }

  /** The connection has room again. Returns whether paused watches should resume. */
  drained(): boolean {
    this.#scheduler.drained();
    this.flush();
    if (!this.#hasPaused || this.#scheduler.heldBytes > this.#queueBytes * RESUME_SHARE) return false;
    this.#hasPaused = false;
    return true;
  }

  /** Hands everything to the connection, which is about to close. */
  end(): void {
    this.flush();
    this.#scheduler.releaseAll();
  }

  /** Drops all held messages. */
  drop(): void {
    this.#scheduler = new FrameScheduler(this.#connection);
  }
}
