import { ByteWriter } from '@flotilla/bytes';
import type { TransportMetrics } from '../observe.js';
import { ControlLane } from './control-lane.js';
import type { LaneOutlet } from './lane-host.js';
import type { MessageChannel, MessageSocket } from './message-socket.js';
import { LANE_ROOM_BYTES, UNSENT_BYTES_MAX } from './pieces.js';

/** A writer reserves slightly more than it writes. With this margin it never has to grow. */
const WRITER_SLACK_BYTES = 16;

/** The pending data of one lane. */
export interface Lane {
  /** The most that `write` would write now, in bytes. */
  readonly pendingBytes: number;
  /** Writes whole pieces, at most `room` bytes. */
  write(writer: ByteWriter, room: number): void;
}

/** The sending side of a channel, or of a socket with only one. */
export type OutletChannel = Pick<MessageChannel, 'send' | 'unsentBytes' | 'messageBytesWanted' | 'end'> &
  Pick<MessageSocket, 'takesViews' | 'lendWriter'>;

/** A channel for incoming messages, with what it may contain. */
export interface Inlet {
  /** Where answers are sent: back on the same channel. */
  readonly outlet: Outlet;
  /** The only lane allowed on this channel; undefined if all lanes share it. */
  readonly lane: number | undefined;
  /** On a stream's channel: the only stream allowed, once its number is known. */
  stream: number | undefined;
}

/** What an outlet needs from its connection. */
export interface OutletOwner {
  readonly metrics: TransportMetrics;
  /** Something was queued in the outlet. */
  woken(outlet: Outlet): void;
  /** The other side sends without reading. The connection must be broken. */
  overflowed(error: Error): void;
  /** A retired outlet has sent everything and ended its channel. */
  emptied(outlet: Outlet): void;
}

/**
 * Combines the data of its lanes into messages. The lanes take turns with pieces of at most 64 KiB, and at most 256 KiB
 * are pending in the channel. A carrier with one channel has one outlet for all lanes; a carrier with several has one
 * per channel.
 */
export class Outlet implements LaneOutlet {
  readonly control: ControlLane;
  readonly #owner: OutletOwner;
  readonly #channel: OutletChannel;
  readonly #lanes: Lane[];
  readonly #writer = new ByteWriter(0);
  /** Whether it is in the connection's list of outlets that send at the end of the turn. */
  isScheduled = false;
  #retired = false;

  constructor(channel: OutletChannel, owner: OutletOwner) {
    this.#channel = channel;
    this.#owner = owner;
    this.control = new ControlLane((error) => owner.overflowed(error));
    this.#lanes = [this.control];
  }

  /** Adds a lane, whose turn comes after the existing ones. */
  carry(lane: Lane): void {
    this.#lanes.push(lane);
  }

  wake(): void {
    this.#owner.woken(this);
  }

  /** The most that could be written now, in bytes. */
  get pendingBytes(): number {
    let bytes = 0;
    for (const lane of this.#lanes) bytes += lane.pendingBytes;
    return bytes;
  }

  /** Nothing more will be queued: the channel ends when everything has been sent. */
  retire(): void {
    this.#retired = true;
    this.wake();
  }

  /** Sends pending data as far as the channel has room. */
  send(): void {
    while (this.#sendMessage());
    if (!this.#retired || this.pendingBytes > 0) return;
    this.#retired = false;
    this.#channel.end();
    this.#owner.emptied(this);
  }

  #sendMessage(): boolean {
    const pending = this.pendingBytes;
    const free = UNSENT_BYTES_MAX - this.#channel.unsentBytes;
    if (pending === 0 || (free < LANE_ROOM_BYTES && pending > free)) return false;
    const room = Math.min(free, this.#channel.messageBytesWanted ?? free);
    const isShared = this.#channel.takesViews === true;
    const bytes = Math.min(pending, room) + WRITER_SLACK_BYTES;
    const lent = this.#channel.lendWriter?.(bytes);
    const writer = lent ?? this.#writer;
    if (isShared) writer.reserveShared(bytes);
    else writer.reserve(bytes);
    let before: number;
    do {
      before = writer.length;
      for (const lane of this.#lanes) lane.write(writer, Math.min(room - writer.length, LANE_ROOM_BYTES));
    } while (writer.length > before);
    if (writer.length === 0) return false;
    const { metrics } = this.#owner;
    metrics.messagesSent++;
    metrics.bytesSent += writer.length;
    this.#channel.send(lent?.view() ?? (isShared ? writer.cut() : writer.take()));
    return true;
  }
}
