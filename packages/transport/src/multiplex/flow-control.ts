import type { ByteReader, ByteWriter } from '@flotilla/bytes';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { ConnectionFlow, FramePriority } from '../transport.js';
import { malformedFrame } from './errors.js';
import { LinkModel } from './link-model.js';
import { Piece } from './pieces.js';

/** Maximum size of an ACK and an ACK_WANTED together. */
export const FLOW_BYTES_MAX = 26;

/** What the flow controls of a connection share. */
export interface FlowHost {
  readonly address: string;
  readonly runtime: Runtime;
  /** Whether the other side sends acknowledgements. */
  readonly isPaced: boolean;
  /** That of the handshake, in ms. */
  readonly roundTripMs: number;
  isQueued(priority: FramePriority | undefined): boolean;
  /** When the last message arrived on any channel, and the last part of a transfer. */
  heardAtMs: number;
  partAtMs: number;
}

/** The outlet that is paced. */
interface PacedOutlet {
  readonly pendingBytes: number;
  wake(): void;
}

/**
 * Keeps about as much in flight as the link carries. The rest stays in the lanes, where urgent frames can overtake it.
 * Every message acknowledges what has arrived. An acknowledgement gets a message of its own only if the sender asks.
 */
export class FlowControl implements ConnectionFlow {
  /** The other side has asked for an acknowledgement. */
  isAckDue = false;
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
  #receivedAtMs: number;
  #acknowledgedAtMs = -Infinity;
  /** `sentBytes` when this side last asked for an acknowledgement. */
  #askedAtBytes = 0;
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

  // Sending

  /** How many of the `pending` bytes that are not urgent may go into the next message. At 0, the outlet is woken later. */
  allowance(pending: number): number {
    if (!this.#isPaced || pending === 0) return Infinity;
    const nowMs = this.#host.runtime.now();
    const room = this.#model.roomBytes(nowMs);
    const { messageBytes } = this.#model;
    if (room >= Math.min(pending, messageBytes)) return messageBytes;
    this.#isWaiting = true;
    if (this.#timer === undefined) this.#wakeWhenRoom(Math.max(1, this.#model.msUntilRoom(nowMs)));
    return 0;
  }

  #wakeWhenRoom(ms: number): void {
    this.#timer?.cancel();
    this.#timer =
      ms > 0 && ms < Infinity ? this.#host.runtime.setTimer(Math.ceil(ms), () => this.#wakeWhenRoom(0)) : undefined;
    if (ms > 0) return;
    this.#isWaiting = false;
    this.#outlet.wake();
  }

  /** Ends a message, which must then be sent. @param isLimited More is waiting to be sent. */
  finish(writer: ByteWriter, isLimited: boolean): void {
    const hasPieces = writer.length > 0;
    this.isAckDue = false;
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
    if (hasPieces && (isLimited || unasked >= Math.max(model.messageBytes, model.burstBytes / 4))) {
      writer.u8(Piece.ACK_WANTED);
      this.#askedAtBytes = model.sentBytes + writer.length;
    }
    model.sent(nowMs, writer.length, isLimited);
  }

  /** Sends the rest without waiting for room. */
  stop(): void {
    this.#isPaced = false;
    this.isAckDue = false;
    this.#timer?.cancel();
  }

  // Receiving

  /** A message arrived. */
  received(bytes: number): void {
    this.#receivedBytes += bytes;
    this.#receivedAtMs = this.#host.heardAtMs = this.#host.runtime.now();
  }

  /** That message is a part of a long frame, a stream or a burst. */
  receivedPart(): void {
    this.#host.partAtMs = this.#receivedAtMs;
  }

  readAckWanted(): void {
    this.receivedPart();
    this.isAckDue = this.#isPaced;
    this.#outlet.wake();
  }

  readAck(reader: ByteReader): void {
    const [total, arrivedAtUs, heldUs] = [reader.varint(), reader.varint(), reader.varint()];
    const model = this.#model;
    if (total > model.sentBytes) {
      throw malformedFrame(this.#host.address, `acknowledged ${total} bytes, but ${model.sentBytes} were sent`);
    }
    const nowMs = (this.#acknowledgedAtMs = this.#receivedAtMs);
    model.acknowledged(nowMs, total, arrivedAtUs / 1_000, heldUs / 1_000);
    if (this.#isWaiting) this.#wakeWhenRoom(model.msUntilRoom(nowMs));
  }
}

function microseconds(ms: number): number {
  return Math.max(0, Math.round(ms * 1_000));
}
