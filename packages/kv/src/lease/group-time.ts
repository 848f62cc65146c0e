/**
 * The replicated clock of a group, in ms. Checkpoints in the log set it, and between them each replica counts on with
 * its own monotonic clock. No wall clock is read, and no two nodes compare their clocks.
 *
 * A replica applies a checkpoint after the leader has read its time, so no replica is ahead of the leader. The group's
 * time therefore never runs faster than real time, whoever leads next.
 */
export interface GroupTime {
  /** The time in the last checkpoint; 0: there was none. */
  readonly loggedMs: number;
  /** When this replica applied that checkpoint, in its running time. Not replicated; the endpoint sets it. */
  appliedAt?: number;
}

/** The group's time, as far as this replica can prove it. @param now - The running time of this node */
export function groupTimeAt({ loggedMs, appliedAt }: GroupTime, now: number): number {
  return Math.max(1, loggedMs + now - (appliedAt ?? now));
}
