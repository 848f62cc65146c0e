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
  /**
   * A snapshot also waits until the log since the newest one has this percentage of that snapshot's size, so that a
   * large state is not rewritten for a few changes (thesis, section 5.1.2). `entriesMax` and `bytesMax` then bound the
   * log in memory. Omitted or 0: it does not wait.
   */
  readonly logPercent?: number;
}

export const DEFAULT_LOG_PERCENT = 50;

/** Defaults of SnapshotPolicy. */
export const DEFAULT_SNAPSHOT_POLICY: SnapshotPolicy = {
  entriesMax: 20_000,
  bytesMax: 64 * 1024 * 1024,
  keepEntries: 5_000,
  keepBytes: 16 * 1024 * 1024,
  logPercent: DEFAULT_LOG_PERCENT,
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
  return { ...policy, entriesMax, bytesMax, keepEntries, keepBytes };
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

/** The size of a log, or a limit on it. */
export interface LogSize {
  readonly entries: number;
  /** Bytes of the commands. */
  readonly bytes: number;
}

/**
 * How long a log may grow after a snapshot. A restart reads all logs into memory, so together they stay within half of
 * the node's budget, which is divided by the sizes of the snapshots.
 */
export function logAllowance(
  logPercent: number,
  snapshotBytes: number,
  allSnapshotBytes: number,
  budget: LogSize,
): LogSize {
  if (snapshotBytes === 0) return { entries: 0, bytes: 0 };
  const share = snapshotBytes / allSnapshotBytes / 2;
  return { entries: budget.entries * share, bytes: Math.min((snapshotBytes * logPercent) / 100, budget.bytes * share) };
}
