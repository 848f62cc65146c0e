import { Heap } from '@flotilla/runtime/internal';
import { Queue } from './multiplex/queue.js';
import type { Connection, FramePriority } from './transport.js';

/** A message up to this size is short: it passes a long one that is being sent. */
const SHORT_BYTES_MAX = 4_096;
/** The link gets as much at once as it carries in this time, in ms. */
const RELEASE_MS = 20;
const RELEASE_FRAMES_MAX = 1_024;

/** The connection that a `FrameScheduler` sends on. */
type FrameSink = Pick<Connection, 'sendFrame' | 'sendFrameNow' | 'flow'>;

interface HeldMessage {
  readonly bytes: number;
  frame(): Uint8Array | undefined;
}

/** The held messages of one key. */
interface Sender {
  readonly key: number;
  readonly messages: Queue<HeldMessage>;
  /** The lane whose turn it waits for; undefined without messages. */
  lane: FairLane | undefined;
  /** One of its messages is in the connection's bulk lane. Later ones must not overtake it. */
  isInBulk: boolean;
  finishTag: number;
  slot: number;
}

/**
 * Fair queueing (Demers, Keshav and Shenker): the next message is the one that would end first if all shared the link.
 */
class FairLane {
  readonly senders = new Heap<Sender>((a, b) => a.finishTag < b.finishTag);
  /** The bytes that a sender would have sent by now, had it always been waiting. */
  virtualBytes = 0;
  readonly priority: FramePriority | undefined;

  constructor(priority: FramePriority | undefined) {
    this.priority = priority;
  }
}

/**
 * Decides what goes next when there is more to send than the link carries. While messages fit, the caller collects them
 * in one frame. Otherwise they are held here: those of one key keep their order, keys share the link fairly, and short
 * messages pass long ones.
 */
export class FrameScheduler {
  /** The size of all held messages and refused frames. */
  heldBytes = 0;
  readonly #sink: FrameSink;
  readonly #senders = new Map<number, Sender>();
  readonly #short = new FairLane(undefined);
  readonly #long = new FairLane('bulk');
  readonly #inBulk: Sender[] = [];
  /** Frames that the connection refused. They go before all others. */
  readonly #refused = new Queue<{ readonly frame: Uint8Array; readonly priority: FramePriority | undefined }>();
  /** What the frame being collected may still take; undefined until it is asked. */
  #roomBytes: number | undefined;

  constructor(sink: FrameSink) {
    this.#sink = sink;
  }

  /** Whether messages of this key are held, or still being sent. */
  holds(key: number): boolean {
    return this.#senders.has(key);
  }

  /** Whether a message may join the frame being collected. If not, pass it to `hold`. */
  admit(bytes: number): boolean {
    if (this.#senders.size > 0 || this.#refused.length > 0) return false;
    this.#roomBytes = (this.#roomBytes ?? this.#sink.flow?.roomBytes ?? Infinity) - bytes;
    return this.#roomBytes >= 0;
  }

  /** @param frame Called when its turn has come. It returns undefined if the message is not needed any more. */
  hold(key: number, bytes: number, frame: () => Uint8Array | undefined): void {
    let sender = this.#senders.get(key);
    if (sender === undefined) {
      sender = { key, messages: new Queue(), lane: undefined, isInBulk: false, finishTag: 0, slot: -1 };
      this.#senders.set(key, sender);
    }
    sender.messages.push({ bytes, frame });
    this.heldBytes += bytes;
    if (sender.lane === undefined) this.#enqueue(sender);
  }

  /** The connection has drained. Call `flush` next. */
  drained(): void {
    for (let next = this.#refused.first; next !== undefined; next = this.#refused.first) {
      if (!this.#sink.sendFrame(next.frame, next.priority)) break;
      this.heldBytes -= next.frame.length;
      this.#refused.shift();
    }
  }

  /**
   * Sends the collected frame, and then held messages as far as the link has room.
   *
   * @throws {FlotillaError} LimitExceeded for a frame that the connection can never take
   */
  flush(collected: Uint8Array | undefined): void {
    this.#roomBytes = undefined;
    if (collected !== undefined && !this.#sendNow(collected)) this.#send(collected, undefined);
    if (this.#senders.size === 0 || this.#refused.length > 0) return;
    const { flow } = this.#sink;
    const budget = ((flow?.bytesPerSecond ?? Infinity) * RELEASE_MS) / 1_000;
    const isBulkFree = flow?.isQueued('bulk') !== true;
    if (isBulkFree) this.#bulkSent();
    if (flow?.isQueued() !== true) this.#release(this.#short, budget);
    if (isBulkFree) this.#release(this.#long, budget);
    if (this.#senders.size === 0 || this.#refused.length > 0) return;
    if (flow?.isQueued() === true || flow?.isQueued('bulk') === true) flow.awaitDrained();
    else this.flush(undefined);
  }

  /** With nothing held, the collected frame is all there is, and need not wait for the end of the turn. */
  #sendNow(frame: Uint8Array): boolean {
    if (this.#senders.size > 0 || this.#refused.length > 0) return false;
    return this.#sink.sendFrameNow?.(frame) === true;
  }

  /** Sends what is held without waiting for room, as far as the connection takes it. */
  releaseAll(): void {
    while (this.#short.senders.size + this.#long.senders.size > 0 && this.#refused.length === 0) {
      this.#release(this.#short, Infinity);
      this.#release(this.#long, Infinity);
    }
  }

  #bulkSent(): void {
    for (const sender of this.#inBulk.splice(0)) {
      sender.isInBulk = false;
      sender.lane?.senders.remove(sender);
      this.#enqueue(sender);
    }
  }

  #release(lane: FairLane, budget: number): void {
    for (let bytes = 0, frames = 0; bytes < budget && frames < RELEASE_FRAMES_MAX && this.#refused.length === 0;) {
      const sender = lane.senders.pop();
      if (sender === undefined) return;
      const message = sender.messages.shift() as HeldMessage;
      this.heldBytes -= message.bytes;
      const frame = message.frame();
      if (frame !== undefined) {
        lane.virtualBytes += frame.length / (lane.senders.size + 1);
        bytes += frame.length;
        frames++;
        if (lane === this.#long && !sender.isInBulk) this.#inBulk.push(sender);
        sender.isInBulk = lane === this.#long;
      }
      this.#enqueue(sender);
      if (frame !== undefined) this.#send(frame, lane.priority);
    }
  }

  #enqueue(sender: Sender): void {
    const next = sender.messages.first;
    if (next === undefined) {
      sender.lane = undefined;
      if (!sender.isInBulk) this.#senders.delete(sender.key);
      return;
    }
    sender.lane = sender.isInBulk || next.bytes > SHORT_BYTES_MAX ? this.#long : this.#short;
    sender.finishTag = sender.lane.virtualBytes + next.bytes;
    sender.lane.senders.push(sender);
  }

  #send(frame: Uint8Array, priority: FramePriority | undefined): void {
    if (this.#refused.length === 0 && this.#sink.sendFrame(frame, priority)) return;
    this.#refused.push({ frame, priority });
    this.heldBytes += frame.length;
  }
}
