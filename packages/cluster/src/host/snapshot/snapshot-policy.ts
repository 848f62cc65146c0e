/** When a group takes a snapshot of its own state, and how much of the log it keeps for peers that lag a little. */
export interface SnapshotPolicy {
  /** Applied entries since the newest snapshot. */
  readonly entriesMax: number;
  /** Bytes of commands applied since the newest snapshot. */
  readonly bytesMax: number;
  /** Entries kept in the log, counted from its end. */
  readonly keepEntries: number;
  /** Bytes of commands kept in the log, counted from its end. */
  readonly keepBytes: number;
}

/** Defaults of SnapshotPolicy. */
export const DEFAULT_SNAPSHOT_POLICY: SnapshotPolicy = {
  entriesMax: 20_000,
  bytesMax: 64 * 1024 * 1024,
  keepEntries: 5_000,
  keepBytes: 16 * 1024 * 1024,
};

/** Divides the node's budget among its groups, so that together they use less than half of it. */
export function sharedPolicy(
  policy: SnapshotPolicy,
  nodeBytesMax: number,
  groups: number,
  nodeEntriesMax: number = Infinity,
): SnapshotPolicy {
  const [bytesMax, keepBytes] = shared(policy.bytesMax, policy.keepBytes, nodeBytesMax / groups);
  const [entriesMax, keepEntries] = shared(policy.entriesMax, policy.keepEntries, nodeEntriesMax / groups);
  return { entriesMax, bytesMax, keepEntries, keepBytes };
}

/**
 * Returns how much is applied between snapshots, and how much of the log is kept. Together they are at most half of
 * `most`, and the kept part is at most a quarter of that.
 */
function shared(applied: number, kept: number, most: number): readonly [number, number] {
  const half = Math.floor(most / 2);
  if (applied + kept <= half) return [applied, kept];
  const keep = Math.min(kept, Math.floor(half / 4));
  return [Math.max(1, Math.min(applied, half - keep)), keep];
}
