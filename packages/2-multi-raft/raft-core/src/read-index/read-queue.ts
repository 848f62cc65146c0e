import type { Message } from '../message/message.js';

/** A read that waits for a quorum to confirm that this node was still the leader when the read arrived. */
export interface PendingRead {
  readonly request: Message;
  /** The commit index when the read arrived. The read must see it. */
  readonly index: number;
}

/**
 * The unconfirmed reads of one leadership, in order of arrival (thesis, section 6.4; counter as in etcd/raft 3.7).
 * Positions only increase and are never reused. A heartbeat carries the position of the last read in the queue. Its
 * response proves that the sender was still a follower after all reads up to that position had arrived. A late or
 * repeated response therefore cannot confirm a read that arrived after its heartbeat.
 */
export class ReadQueue {
  /** Number of reads that were confirmed and removed. */
  confirmed: number = 0;
  private pending: PendingRead[] = [];

  /** Number of waiting reads. */
  get length(): number {
    return this.pending.length;
  }

  /** Position of the last read in the queue, sent in heartbeats. 0 if the queue is empty. */
  get position(): number {
    return this.pending.length === 0 ? 0 : this.lastPosition;
  }

  /** Position of the last read that was ever added. */
  get lastPosition(): number {
    return this.confirmed + this.pending.length;
  }

  /** @returns the read's position */
  add(request: Message, index: number): number {
    this.pending.push({ request, index });
    return this.lastPosition;
  }

  /** Removes and returns the reads up to `position`, which a quorum has confirmed. */
  confirmTo(position: number): readonly PendingRead[] {
    const count = Math.min(position, this.lastPosition) - this.confirmed;
    if (count <= 0) return [];
    const done = this.pending.slice(0, count);
    this.pending = this.pending.slice(count);
    this.confirmed += count;
    return done;
  }

  /** Drops all reads and restarts the positions, for a new term. */
  reset(): void {
    this.confirmed = 0;
    this.pending = [];
  }
}
