const DAY_MS = 86_400_000;

/** All in ms. */
export interface Retention {
  /** A series that is so old is followed by a new one, with a full run. */
  readonly seriesMs: number;
  /** A series is deleted once a later one has had a complete point for so long. */
  readonly keepMs: number;
}

/** The store then holds two to six full copies. */
export function retentionOf(keepDays: number): Retention {
  const seriesDays = Math.min(keepDays, Math.max(7, Math.ceil(keepDays / 4)));
  // The extra day protects a restore that is running.
  return { seriesMs: seriesDays * DAY_MS, keepMs: (keepDays + 1) * DAY_MS };
}
