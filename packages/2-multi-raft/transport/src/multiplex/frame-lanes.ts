import { type ByteWriter, sum } from '@flotilla/bytes/internal';
import type { FramePriority } from '../transport.js';
import { FrameLane } from './frame-lane.js';
import type { LaneHost } from './lane-host.js';
import type { Lane, Outlet } from './outlet.js';
import * as Piece from './piece-kinds.js';
import { PIECE_BYTES_MAX } from './pieces.js';
import { Queue } from './queue.js';

/** The lanes of urgent, ordinary and bulk frames. */
export class FrameLanes implements Lane {
  readonly #urgent: FrameLane;
  readonly #ordinary: FrameLane;
  readonly #bulk: FrameLane;
  readonly #all: readonly FrameLane[];
  readonly #hasPriorities: boolean;
  /** For each queued bulk frame: how many ordinary frames were queued before it. It must not overtake them. */
  readonly #bulkAfter = new Queue<number>();
  /** `finished` of the ordinary and the bulk lane, at the last `takeEmptied`. */
  #ordinarySeen = 0;
  #bulkSeen = 0;

  /** @param hasPriorities False if the other side knows only ordinary frames. */
  constructor(host: LaneHost, outlet: Outlet, hasPriorities: boolean) {
    const bulk = new FrameLane(host, Piece.BULK);
    this.#urgent = new FrameLane(host, Piece.URGENT, Math.min(PIECE_BYTES_MAX, host.limits.frameBytesMax));
    this.#ordinary = new FrameLane(host, Piece.FRAME);
    this.#bulk = bulk;
    this.#all = [this.#ordinary, this.#urgent, bulk];
    this.#hasPriorities = hasPriorities;
    outlet.carryFirst(this.#urgent);
    outlet.carry(this.#ordinary);
    outlet.carry(this);
  }

  /** Of the bulk lane, which the outlet reaches through this object so that it keeps its order. */
  get pendingBytes(): number {
    return this.#bulk.pendingBytes;
  }

  /** Frames and bytes in all queues. */
  get queued(): { readonly frames: number; readonly bytes: number } {
    return { frames: sum(this.#all, ({ frames }) => frames), bytes: sum(this.#all, ({ bytes }) => bytes) };
  }

  isQueued(priority: FramePriority | undefined): boolean {
    return this.#laneOf(priority).frames > 0;
  }

  /** Queues a frame. Returns false if its queue is full. */
  push(frame: Uint8Array, priority: FramePriority | undefined): boolean {
    const lane = this.#laneOf(priority === 'urgent' && frame.length > PIECE_BYTES_MAX ? undefined : priority);
    if (!lane.push(frame)) return false;
    if (lane === this.#bulk) this.#bulkAfter.push(this.#ordinary.pushed);
    return true;
  }

  #laneOf(priority: FramePriority | undefined): FrameLane {
    if (priority === undefined || !this.#hasPriorities) return this.#ordinary;
    return priority === 'urgent' ? this.#urgent : this.#bulk;
  }

  /** Writes bulk data, unless an earlier ordinary frame is still queued. */
  write(writer: ByteWriter, room: number): void {
    if ((this.#bulkAfter.first ?? Infinity) > this.#ordinary.finished) return;
    this.#bulk.write(writer, room, 1);
    if (this.#bulkAfter.length > this.#bulk.frames) this.#bulkAfter.shift();
  }

  /** Whether a queue has refused a frame, and has not been half empty since. */
  get hasRefused(): boolean {
    return this.#ordinary.hasRefused || this.#bulk.hasRefused || this.#urgent.hasRefused;
  }

  /** Returns true once when a queue is half empty again after it refused a frame. */
  takeDrained(): boolean {
    return this.#ordinary.takeDrained() || this.#bulk.takeDrained() || this.#urgent.takeDrained();
  }

  /** Whether the ordinary or the bulk lane has sent its last frame since the previous call. */
  takeEmptied(): boolean {
    const [ordinary, bulk] = [this.#ordinary, this.#bulk];
    const isEmptied =
      (ordinary.frames === 0 && ordinary.finished > this.#ordinarySeen) ||
      (bulk.frames === 0 && bulk.finished > this.#bulkSeen);
    this.#ordinarySeen = ordinary.finished;
    this.#bulkSeen = bulk.finished;
    return isEmptied;
  }

  /** The lane that a piece belongs to; undefined if it is not a piece of a frame. */
  laneOfPiece(kind: number): FrameLane | undefined {
    return kind < Piece.FRAME ? undefined : this.#all[(kind - Piece.FRAME) >> 1];
  }

  /** Drops all queued frames. */
  clear(): void {
    for (const lane of this.#all) lane.clear();
    this.#bulkAfter.clear();
  }
}
