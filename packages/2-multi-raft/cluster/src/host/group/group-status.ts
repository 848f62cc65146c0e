import type { ConfState, Role } from '@flotilla/raft-core';

/** The name of a role, for status, metrics and events. A learner is a follower that does not vote. */
export type RoleName = 'follower' | 'pre-candidate' | 'candidate' | 'leader' | 'learner';

/** The current status of one group on this node. */
export interface GroupStatus {
  readonly group: number;
  readonly role: RoleName;
  /** Undefined while no leader is known. */
  readonly leader: number | undefined;
  readonly term: number;
  /** Highest index known to be committed. */
  readonly commitIndex: number;
  /** Highest index whose effects are visible on this node. */
  readonly appliedIndex: number;
  /** First index still in the log; older entries are in the snapshot. */
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Voters as of the applied index, ascending; both halves of a joint configuration. */
  readonly members: readonly number[];
  /** Learners as of the applied index, ascending. */
  readonly learners: readonly number[];
  /** How many vShards the routing table gives to the group. */
  readonly vshardCount: number;
  /** The group's incarnation: group 0's index of its creation, 0 at bootstrap. */
  readonly incarnation: number;
  /** Whether the group is idle and gets no ticks. */
  readonly quiescent: boolean;
  /** Why the group stopped: its state machine threw, or an invariant was violated. Undefined while it runs. */
  readonly stopped: string | undefined;
  /** Present while an asynchronous `apply`, or a `query` before it, has not ended for 20 election timeouts. */
  readonly stuck?: true;
  /** The configuration as of the applied index, in full. */
  readonly confState: ConfState;
}

/** A leader's replication progress for one peer. */
export interface PeerProgress {
  readonly match: number;
  readonly next: number;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  readonly learner: boolean;
  readonly recentlyActive: boolean;
}

/** How many voters a group has, and how many of them a node can reach, itself included. */
export interface ReachableVoters {
  readonly voters: number;
  readonly reachable: number;
}

/** Change of leader, term or role of a group, as this node sees it. */
export interface LeaderChange {
  readonly group: number;
  /** 0: unknown. */
  readonly leader: number;
  readonly term: number;
  readonly role: Role;
}

/** Memory that an entry takes on the heap beside its command, in bytes; measured on Node 24. */
export const LOG_ENTRY_BYTES = 200;

/** The queue and log sizes of one replica. The configured limits bound all of them. */
export interface GroupLoad {
  readonly group: number;
  /** The number of pending proposals. */
  readonly proposals: number;
  /** The number of pending reads. */
  readonly reads: number;
  /** Reads since the group was opened on this node. */
  readonly readsTotal: number;
  /** The number of pending membership changes. */
  readonly confChanges: number;
  readonly logEntries: number;
  /** Bytes of the commands in those entries. */
  readonly logBytes: number;
  /** Memory that those entries take beside their commands, estimated. */
  readonly logHeapBytes: number;
  /** The `bytes` of its state machine, if that runs and reports them. */
  readonly stateBytes?: number | undefined;
}
