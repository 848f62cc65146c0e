/** A membership in the form of etcd/raft's ConfState. Lists are ascending and without duplicates. */
export interface ConfState {
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  /** Voters of the outgoing half of a joint configuration; otherwise empty. */
  readonly votersOutgoing: readonly number[];
  /** Voters that become learners when the joint configuration is left. */
  readonly learnersNext: readonly number[];
  /** Whether the joint configuration is left automatically once it is applied. */
  readonly autoLeave: boolean;
}

/**
 * The position of a snapshot in the log, and optionally its bytes (Raft paper, section 7). `index` 0 means no snapshot.
 */
export interface Snapshot {
  readonly index: number;
  readonly term: number;
  /** The configuration at `index`. */
  readonly confState: ConfState;
  /** Application bytes. Empty if the host sends them separately, as Flotilla's does. */
  readonly data: Uint8Array;
}
