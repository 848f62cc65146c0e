import type { ConfState, EntryType, Message, TraceEvent } from '@flotilla/raft-core';
import type { LeaderChange } from './group-status.js';

/** One membership change that was applied. */
export interface AppliedConfChange {
  readonly group: number;
  readonly index: number;
  readonly type: EntryType;
  /** Ids that the change names, in its order. */
  readonly targets: readonly number[];
  /** Opaque bytes that the proposer put into the change. */
  readonly context: Uint8Array;
  readonly before: ConfState;
  readonly after: ConfState;
}

/**
 * Receives the trace events of a node's Raft cores. It is called in the middle of a step: it must not call into the
 * node, and a throw would stop the group.
 */
export type GroupTraceSink = (group: number, event: TraceEvent) => void;

/**
 * Observes groups. It is called from inside the loop, in log order per group. It must not throw, and may call into a
 * group only to propose.
 */
export interface GroupObserver {
  /** Leader, term or role changed. */
  leaderChanged?(change: LeaderChange): void;
  /** A membership change took effect (configuration takes effect when applied). */
  confChangeApplied?(change: AppliedConfChange): void;
  /**
   * Entries up to `index` are applied on this node. Called after each applied batch, and after a snapshot was
   * installed.
   */
  appliedTo?(group: number, index: number): void;
  /** An error of the state machine or a violated invariant stopped this group. Other groups keep running. */
  groupStopped?(group: number, error: Error): void;
  /**
   * A group that had stopped runs again, with a state machine that was opened anew.
   * @param source Whose state it continues from: this replica's own, or a snapshot of a peer
   */
  groupReopened?(group: number, source: 'own' | 'peer'): void;
  /** The group was opened, and will take messages. */
  groupAdded?(group: number): void;
  /** The group was dropped from this node. */
  groupRemoved?(group: number): void;
  /** The folder of a machine on disk was renamed to `path`, not removed: its files may not be the replica's own. */
  filesSetAside?(group: number, path: string): void;
  /**
   * A stored snapshot or the log was found damaged when it was reread.
   * @param failure Why it could not be written anew; undefined if it was
   */
  damageFound?(damage: Error, failure: Error | undefined): void;
  /**
   * Called when a message other than a snapshot is added to the outgoing batch, and the state that it depends on is
   * durable. Optional, so that it costs nothing when unused.
   */
  messageLeaves?(group: number, message: Message): void;
  /**
   * A snapshot that this node sent to `peer` was accepted, or the transfer failed.
   * @param isOwnFault Whether this node could not take or read its snapshot
   */
  snapshotSent?(group: number, peer: number, error: Error | undefined, isOwnFault?: boolean): void;
  /** The group has begun to refuse its heaviest writers for a peer that gets a snapshot, or catches up after one. */
  commandsSlowed?(group: number): void;
}
