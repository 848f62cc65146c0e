import type { ByteReader, ByteWriter } from '@flotilla/bytes';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { ConnectionFlow, FramePriority } from '../transport.js';
import { protocolViolated } from './errors.js';
import { LinkModel } from './link-model.js';
import * as Piece from './piece-kinds.js';

/** Maximum size of an ACK and an ACK_WANTED together. */
export const FLOW_BYTES_MAX = 26;
/** Half of the window of a fast link. This much is acknowledged at once, so that the sender need not pause. */
const PROMPT_ACK_BYTES = 256 * 1_024;

/** What the flow controls of a connection share. */
export interface FlowHost {
  readonly address: string;
  readonly runtime: Runtime;
  /** Whether the other side sends acknowledgements. */
  readonly isPaced: boolean;
  /** That of the handshake, in ms. */
  readonly roundTripMs: number;
  isQueued(priority: FramePriority | undefined): boolean;
  /** Sends a PING, which every version of the format answers. */
  ping(): void;
  /** When the last message arrived on any channel, and the last part of a transfer. */
  heardAtMs: number;
  partAtMs: number;
}

/** The outlet that is paced. */
interface PacedOutlet {
  readonly pendingBytes: number;
  wake(): void;
  wakeSoon(): void;
}

/**
 * Keeps about as much in flight as the link carries. The rest stays in the lanes, where urgent frames can overtake it.
 * Every message acknowledges what has arrived. An acknowledgement gets a message of its own only if the sender asks.
 *
 * **A sender that waits for room is always woken**, even if the other side has nothing to send. Every wait goes through
 * `#awaitRoom`, and so does every acknowledgement that arrives during it. There are two cases:
 *
 * 1. Time alone makes room. Then a timer runs.
 * 2. Only an acknowledgement makes room. Then an ACK_WANTED is unanswered, or is sent now. Neither it nor its answer
 *    waits for room, so two blocked sides cannot wait for each other. The answer covers all that was sent before it.
 *
 * With nothing in flight, the model has room for a message whatever it has measured. So the wait ends, although the
 * window may shrink below what is already in flight. TCP's zero-window probe has the same purpose (RFC 9293, 3.8.6.1).
 */
export class FlowControl implements ConnectionFlow {
  /** The owner of the connection waits for a lane of frames to become empty. */
  isDrainAwaited = false;
  readonly #host: FlowHost;
  readonly #outlet: PacedOutlet;
  readonly #model: LinkModel;
  /** Times on the wire count from here, so they tell nothing about this process. */
  readonly #openedAtMs: number;
  /** False if the other side sends no acknowledgements: it knows only format 1, or the connection is closing. */
  #isPaced: boolean;
  #receivedBytes = 0;
  #reportedBytes = 0;
  #lastMessageBytes = 0;
  #receivedAtMs: number;
  #partAtMs = -Infinity;
  #acknowledgedAtMs = -Infinity;
  /** `sentBytes` when this side last asked for an acknowledgement. */
  #askedAtBytes = 0;
  /** `sentBytes` after the last message that was more than an acknowledgement. */
  #payloadAtBytes = 0;
  /** The other side has asked for an acknowledgement. */
  #isAckDue = false;
  /** The next message asks for an acknowledgement. */
  #isAskDue = false;
  #isWaiting = false;
  #timer: Timer | undefined;

  constructor(host: FlowHost, outlet: PacedOutlet) {
    this.#outlet = outlet;
    this.#host = host;
    this.#isPaced = host.isPaced;
    this.#openedAtMs = this.#receivedAtMs = host.runtime.now();
    this.#model = new LinkModel(this.#openedAtMs, host.roundTripMs);
  }

  get roundTripMs(): number {
    return this.#model.roundTripMs;
  }

  get bytesPerSecond(): number {
    return this.#isPaced ? this.#model.bytesPerMs * 1_000 : Infinity;
  }

  get backlogBytes(): number {
    return this.#outlet.pendingBytes + this.#model.inFlightBytes;
  }

  get roomBytes(): number {
    if (!this.#isPaced) return Infinity;
    return Math.max(0, this.#model.roomBytes(this.#host.runtime.now()) - this.#outlet.pendingBytes);
  }

  get silentMs(): number {
    return this.#host.runtime.now() - this.#host.heardAtMs;
  }

  get transferSilentMs(): number {
    return this.#host.runtime.now() - this.#host.partAtMs;
  }

  isSendingLate(ms: number): boolean {
    return this.#model.queuedMs > ms / 2 && this.#host.runtime.now() - this.#acknowledgedAtMs < ms;
  }

  isQueued(priority?: FramePriority): boolean {
    return this.#host.isQueued(priority);
  }

  awaitDrained(): void {
    this.isDrainAwaited = true;
  }

  ping(): void {
    if (!this.#isPaced) return this.#host.ping();
    this.#isAskDue = true;
    this.#outlet.wake();
  }

  get acknowledgedBytes(): number {
    return this.#model.acknowledgedBytes;
  }

  /** Whether all data and pings that were sent are known to have arrived. */
  get isAcknowledged(): boolean {
    return this.acknowledgedBytes >= this.#payloadAtBytes;
  }

  /**
   * Whether a part of a transfer has arrived on this channel within `ms`. Acknowledgements may wait behind the rest.
   */
  isReceivingTransfer(ms: number): boolean {
    return this.#host.runtime.now() - this.#partAtMs < ms;
  }

  // Sending

  /** Whether a message must be sent even if the lanes have nothing for it. */
  get isMessageDue(): boolean {
    return this.#isAckDue || this.#isAskDue;
  }

  /**
   * How many of the `pending` bytes that are not urgent may go into the next message. At 0, the outlet is woken later.
   */
  allowance(pending: number): number {
    if (!this.#isPaced || pending === 0) return Infinity;
    const nowMs = this.#host.runtime.now();
    const room = this.#model.roomBytes(nowMs);
    const { messageBytes } = this.#model;
    if (room >= Math.min(pending, messageBytes)) return messageBytes;
    this.#isWaiting = true;
    if (this.#timer === undefined) this.#awaitRoom(Math.max(1, this.#model.msUntilRoom(nowMs)));
    return 0;
  }

  /** @param ms The time until there is room; Infinity if that takes an acknowledgement. */
  #awaitRoom(ms: number): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (ms === Infinity) {
      if (!this.#isAskDue && this.#askedAtBytes <= this.acknowledgedBytes) this.ping();
    } else if (ms > 0) {
      this.#timer = this.#host.runtime.setTimer(Math.ceil(ms), () => this.#awaitRoom(0));
    } else {
      this.#isWaiting = false;
      this.#outlet.wake();
    }
  }

  /** Ends a message, which must then be sent. @param isLimited More is waiting to be sent. */
  finish(writer: ByteWriter, isLimited: boolean): void {
    const hasPieces = writer.length > 0;
    const isAskDue = this.#isAskDue;
    this.#isAckDue = this.#isAskDue = false;
    if (!this.#isPaced) return;
    const nowMs = this.#host.runtime.now();
    const model = this.#model;
    if (this.#receivedBytes > this.#reportedBytes) {
      this.#reportedBytes = this.#receivedBytes;
      writer.u8(Piece.ACK);
      writer.varint(this.#receivedBytes);
      writer.varint(microseconds(this.#receivedAtMs - this.#openedAtMs));
      writer.varint(microseconds(nowMs - this.#receivedAtMs));
    }
    const unasked = Math.min(model.sentBytes - this.#askedAtBytes, model.inFlightBytes) + writer.length;
    // A lone acknowledgement never asks for another, or the two sides would never stop.
    if (isAskDue || (hasPieces && (isLimited || unasked >= Math.max(model.messageBytes, model.burstBytes / 4)))) {
      writer.u8(Piece.ACK_WANTED);
      this.#askedAtBytes = model.sentBytes + writer.length;
    }
    model.sent(nowMs, writer.length, isLimited);
    if (hasPieces || isAskDue) this.#payloadAtBytes = model.sentBytes;
  }

  /** Sends the rest without waiting for room. */
  stop(): void {
    this.#isPaced = false;
    this.#isAckDue = this.#isAskDue = this.#isWaiting = false;
    this.#timer?.cancel();
  }

  // Receiving

  /** A message arrived. */
  received(bytes: number): void {
    this.#receivedBytes += bytes;
    this.#lastMessageBytes = bytes;
    this.#receivedAtMs = this.#host.heardAtMs = this.#host.runtime.now();
  }

  /** That message is a part of a long frame, a stream or a burst. */
  receivedPart(): void {
    this.#partAtMs = this.#host.partAtMs = this.#receivedAtMs;
  }

  readAckWanted(): void {
    // A ping is not a transfer, which would stand in for the heartbeats of its sender.
    if (this.#lastMessageBytes > FLOW_BYTES_MAX) this.receivedPart();
    this.#isAckDue = this.#isPaced;
    // By the next turn, one acknowledgement covers all input that is waiting, and an answer may have carried it.
    if (this.#receivedBytes - this.#reportedBytes < PROMPT_ACK_BYTES) this.#outlet.wakeSoon();
    else this.#outlet.wake();
  }

  readAck(reader: ByteReader): void {
    const [total, arrivedAtUs, heldUs] = [reader.varint(), reader.varint(), reader.varint()];
    const model = this.#model;
    if (total > model.sentBytes) {
      throw protocolViolated(this.#host.address, `acknowledged ${total} bytes, but ${model.sentBytes} were sent`);
    }
    const nowMs = (this.#acknowledgedAtMs = this.#receivedAtMs);
    model.acknowledged(nowMs, total, arrivedAtUs / 1_000, heldUs / 1_000);
    if (this.#isWaiting) this.#awaitRoom(model.msUntilRoom(nowMs));
  }
}

function microseconds(ms: number): number {
  return Math.max(0, Math.round(ms * 1_000));
}
