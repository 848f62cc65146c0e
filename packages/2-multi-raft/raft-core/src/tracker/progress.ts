import { unreachable } from '../invariant.js';
import type { Inflights } from './inflights.js';

/**
 * How a leader sends to a follower. The numbers are in trace events and must not change.
 *
 * Probe: it is unknown where the logs match; one append at a time. Replicate: it is known; appends are pipelined, and
 * `next` is ahead of what is acknowledged. Snapshot: the follower needs a snapshot; no appends until it has arrived.
 */
export const ProgressState = { Probe: 0, Replicate: 1, Snapshot: 2 } as const;
export type ProgressState = (typeof ProgressState)[keyof typeof ProgressState];

/** A copy of a leader's view of one peer. */
export interface ProgressStatus {
  readonly id: number;
  readonly state: ProgressState;
  readonly match: number;
  readonly next: number;
  readonly learner: boolean;
  readonly paused: boolean;
  /** Index of the snapshot being sent; 0: none. */
  readonly pendingSnapshot: number;
  readonly recentActive: boolean;
  /** Append messages in flight. */
  readonly inflight: number;
  /** Whether the window is full. */
  readonly inflightFull: boolean;
}

/**
 * A leader's view of one peer's log (thesis, sections 3.5 and 10.2).
 *
 * Invariant: 0 <= match < next, except in state Snapshot, where `next` is one past the snapshot.
 */
export class Progress {
  readonly id: number;
  /** Highest index that is known to match and to be durable on the peer. */
  match: number = 0;
  /** Index of the first entry of the next append. In state Replicate, all earlier ones have been sent. */
  next: number;
  state: ProgressState = ProgressState.Probe;
  /** In state Snapshot: index of the snapshot that was sent. Otherwise 0. */
  pendingSnapshot: number = 0;
  /** Whether the peer was heard from since the last quorum check. */
  recentActive: boolean = false;
  /** Whether appends wait for an acknowledgement or a heartbeat response. */
  flowPaused: boolean = false;
  learner: boolean;
  /** Highest commit index that was sent and may have arrived. */
  sentCommit: number = 0;
  /** Highest read position that this peer has confirmed in a heartbeat response. */
  readAck: number = 0;
  readonly inflights: Inflights;

  constructor(id: number, next: number, learner: boolean, inflights: Inflights) {
    this.id = id;
    this.next = next;
    this.learner = learner;
    this.inflights = inflights;
  }

  /** Resets everything but the membership, for a new term. */
  reset(match: number, next: number): void {
    this.match = match;
    this.next = next;
    this.state = ProgressState.Probe;
    this.pendingSnapshot = 0;
    this.recentActive = false;
    this.flowPaused = false;
    this.sentCommit = 0;
    this.readAck = 0;
    this.inflights.reset();
  }

  becomeProbe(): void {
    // The index of an installed snapshot is the best guess.
    const afterSnapshot = this.state === ProgressState.Snapshot ? this.pendingSnapshot + 1 : 0;
    this.#enter(ProgressState.Probe);
    this.next = Math.max(this.match + 1, afterSnapshot);
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
  }

  becomeReplicate(): void {
    this.#enter(ProgressState.Replicate);
    this.next = this.match + 1;
  }

  becomeSnapshot(index: number): void {
    this.#enter(ProgressState.Snapshot);
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.sentCommit = index;
  }

  /** Notes that an append with `count` entries and `bytes` of payload, starting at `next`, is sent. */
  sentEntries(count: number, bytes: number): void {
    if (this.state === ProgressState.Replicate) {
      if (count > 0) {
        this.next += count;
        this.inflights.add(this.next - 1, bytes);
      }
      this.flowPaused = this.inflights.full;
    } else if (this.state === ProgressState.Probe) {
      if (count > 0) this.flowPaused = true;
    } else {
      unreachable(`append sent to ${this.id}, which is waiting for a snapshot`);
    }
  }

  /** Whether sending this commit index could tell the peer something that is not already in flight. */
  canRaiseCommit(commit: number): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1;
  }

  /** Handles an acknowledgement up to `index`. Returns false if it is old. */
  acknowledge(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    if (this.next <= index) this.next = index + 1;
    this.flowPaused = false;
    return true;
  }

  /**
   * Handles the rejection of an append after `rejected`; `hint` is where the logs may match. Returns false if it is
   * stale. Messages are reordered and duplicated, so an acknowledged index is never taken back.
   */
  retreat(rejected: number, hint: number): boolean {
    // A peer that has lost its log rejects the same probe again and again. Each answer must not cause the next one.
    if (rejected <= this.match) return false;
    if (this.state === ProgressState.Replicate) {
      this.next = this.match + 1;
    } else {
      // Probes are sent one at a time, so only the last one can be rejected.
      if (this.next - 1 !== rejected) return false;
      this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
      this.flowPaused = false;
    }
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
    return true;
  }

  /** Whether no append may be sent now. */
  get paused(): boolean {
    return this.state === ProgressState.Snapshot || this.flowPaused;
  }

  /** A copy for people, tests and trace events. */
  status(): ProgressStatus {
    return {
      id: this.id,
      state: this.state,
      match: this.match,
      next: this.next,
      learner: this.learner,
      paused: this.paused,
      pendingSnapshot: this.pendingSnapshot,
      recentActive: this.recentActive,
      inflight: this.inflights.count,
      inflightFull: this.inflights.count > 0 && this.inflights.full,
    };
  }

  /** A deep copy, for a membership change that may still be refused. */
  clone(): Progress {
    const copy = new Progress(this.id, this.next, this.learner, this.inflights.clone());
    copy.match = this.match;
    copy.state = this.state;
    copy.pendingSnapshot = this.pendingSnapshot;
    copy.recentActive = this.recentActive;
    copy.flowPaused = this.flowPaused;
    copy.sentCommit = this.sentCommit;
    copy.readAck = this.readAck;
    return copy;
  }

  #enter(state: ProgressState): void {
    this.flowPaused = false;
    this.pendingSnapshot = 0;
    this.state = state;
    this.inflights.reset();
  }
}
