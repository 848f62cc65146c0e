/** What a state machine offers if some of its commands must not stay on the disk. */
export interface Erasable {
  /** The log up to this index holds such commands; 0 if it has none. */
  readonly eraseThrough: number;
  /** They have left this node's log and snapshots. */
  erased(index: number): void;
}
