/** What a state machine offers if some of its commands must not stay on the disk. */
export interface Erasable {
  /** The log up to this index holds such commands; 0 if it has none. */
  readonly eraseThrough: number;
  /** They have left this node's log and snapshots. */
  erased(index: number): void;
}

/** The entries of a group up to an index, and the snapshots before it. */
export interface ErasureTarget {
  readonly group: number;
  readonly index: number;
}

/** A replica that still has what was to be erased. */
export interface MissedReplica {
  readonly group: number;
  readonly reason: string;
}
