import { ByteWriter } from '@flotilla/bytes';
import type { TransportMetrics } from '../observe.js';
import { ControlLane } from './control-lane.js';
import { FLOW_BYTES_MAX, FlowControl, type FlowHost } from './flow-control.js';
import type { LaneOutlet } from './lane-host.js';
import type { MessageChannel, MessageSocket } from './message-socket.js';
import { LANE_ROOM_BYTES, MESSAGE_BYTES_MAX, UNSENT_BYTES_MAX } from './pieces.js';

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
  readonly flowHost: FlowHost;
  /** Sends what was just queued in the outlet, together with all else that this turn queues. */
  sendAtEndOfTurn(outlet: Outlet): void;
  /** For data that is not worth a message of its own: sends it with the next one, or else in the next turn. */
  sendWithNext(outlet: Outlet): void;
  /** The other side sends without reading. The connection must be broken. */
  overflowed(error: Error): void;
  /** Forgets an outlet that has sent everything and ended its channel. */
  remove(outlet: Outlet): void;
}

/**
 * Combines the data of its lanes into messages. Control pieces and urgent frames go first. The other lanes take turns
 * as flow control allows. At most 256 KiB are pending in the channel. A carrier with one channel has one outlet for all
 * lanes; a carrier with several has one per channel.
 */
export class Outlet implements LaneOutlet {
  readonly control: ControlLane;
  /** Each channel has its own, so that one that stalls holds back no other. */
  readonly flow: FlowControl;
  readonly #owner: OutletOwner;
  readonly #channel: OutletChannel;
  readonly #firstLanes: Lane[];
  /** In the order of their turns. */
  readonly #lanes: Lane[] = [];
  readonly #writer = new ByteWriter(0);
  /** Whether it is in the connection's list of outlets that send at the end of the turn. */
  isScheduled = false;
  #retired = false;

  constructor(channel: OutletChannel, owner: OutletOwner) {
    this.flow = new FlowControl(owner.flowHost, this);
    this.#channel = channel;
    this.#owner = owner;
    this.control = new ControlLane((error) => owner.overflowed(error));
    this.#firstLanes = [this.control];
  }

  /** Adds a lane, whose turn comes after the existing ones. */
  carry(lane: Lane): void {
    this.#lanes.push(lane);
  }

  /** Adds a lane that does not wait for room on the link. */
  carryFirst(lane: Lane): void {
    this.#firstLanes.push(lane);
  }

  wake(): void {
    this.#owner.sendAtEndOfTurn(this);
  }

  wakeSoon(): void {
    this.#owner.sendWithNext(this);
  }

  /** The most that could be written now, in bytes. */
  get pendingBytes(): number {
    return pendingBytesOf(this.#firstLanes) + pendingBytesOf(this.#lanes);
  }

  /** Nothing more will be queued: the channel ends when everything has been sent. */
  retire(): void {
    this.#retired = true;
    this.wake();
  }

  /** Sends pending data as far as the channel and the link have room. */
  send(): void {
    while (this.#sendMessage());
    if (!this.#retired || this.pendingBytes > 0) return;
    this.#retired = false;
    this.flow.stop();
    this.#channel.end();
    this.#owner.remove(this);
  }

  #sendMessage(): boolean {
    const { flow } = this;
    const { metrics } = this.#owner;
    const paced = pendingBytesOf(this.#lanes);
    const allowed = flow.allowance(paced);
    const pending = pendingBytesOf(this.#firstLanes) + Math.min(paced, allowed);
    const free = UNSENT_BYTES_MAX - this.#channel.unsentBytes;
    if ((pending === 0 && !flow.isMessageDue) || (free < LANE_ROOM_BYTES && pending + FLOW_BYTES_MAX > free))
      return false;
    const room = Math.min(free, MESSAGE_BYTES_MAX - FLOW_BYTES_MAX, this.#channel.messageBytesWanted ?? free);
    const isShared = this.#channel.takesViews === true;
    const bytes = Math.min(pending, room) + FLOW_BYTES_MAX + WRITER_SLACK_BYTES;
    const lent = this.#channel.lendWriter?.(bytes);
    const writer = lent ?? this.#writer;
    if (isShared) writer.reserveShared(bytes);
    else writer.reserve(bytes);
    fill(writer, this.#firstLanes, room);
    const end = Math.min(room, writer.length + allowed);
    const isCut = writer.length + paced > end;
    if (allowed > 0) fill(writer, this.#lanes, end);
    if (allowed > 0 && isCut) this.#nextTurn();
    if (writer.length === 0 && !flow.isMessageDue) return false;
    flow.finish(writer, isCut);
    metrics.messagesSent++;
    metrics.bytesSent += writer.length;
    this.#channel.send(lent?.view() ?? (isShared ? writer.cut() : writer.take()));
    return true;
  }

  /** One lane can fill a whole message, so the next message starts with the next lane that has data. */
  #nextTurn(): void {
    const first = this.#lanes.findIndex((lane) => lane.pendingBytes > 0);
    this.#lanes.push(...this.#lanes.splice(0, first + 1));
  }
}

function pendingBytesOf(lanes: readonly Lane[]): number {
  let bytes = 0;
  for (const lane of lanes) bytes += lane.pendingBytes;
  return bytes;
}

/** Lets the lanes write in turns, until the writer has `end` bytes or they have nothing that fits. */
function fill(writer: ByteWriter, lanes: readonly Lane[], end: number): void {
  let before: number;
  do {
    before = writer.length;
    for (const lane of lanes) lane.write(writer, Math.min(end - writer.length, LANE_ROOM_BYTES));
  } while (writer.length > before);
}
