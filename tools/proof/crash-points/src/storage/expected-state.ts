import type { SnapshotMark } from '@flotilla/storage';

/** The progress of a sequence of operations. */
export interface Reached {
  /** Number of acknowledged operations: their effects must be present. */
  acknowledged: number;
  /** Number of started operations: their effects may be present. */
  begun: number;
}

/** A snapshot as it was written. */
export interface WrittenSnapshot {
  readonly group: number;
  readonly mark: SnapshotMark;
  readonly content: Uint8Array;
}

/** A snapshot that was not committed, or whose commit is in progress. A later process may resume it. */
export interface OpenPartial extends WrittenSnapshot {
  /** Number of bytes passed to the writer. */
  written: number;
}

/** Everything that a run has done to its disk, with what was acknowledged. */
export interface ExpectedState {
  readonly batches: Reached;
  readonly saves: Reached;
  /**
   * The newest snapshot of each group over time: it changes with each commit, and becomes `undefined` when all
   * snapshots are deleted.
   */
  readonly newest: Map<number, { readonly reached: Reached; readonly states: (WrittenSnapshot | undefined)[] }>;
  readonly partials: Map<number, OpenPartial>;
  /** Whether the extra batch of one sector was appended and acknowledged; see {@link MARKED_GROUP}. */
  isMarked: boolean;
}

/** A group that the script does not use. */
export const MARKED_GROUP = 1_000_000;

export function emptyExpectedState(): ExpectedState {
  return {
    batches: { acknowledged: 0, begun: 0 },
    saves: { acknowledged: 0, begun: 0 },
    newest: new Map(),
    partials: new Map(),
    isMarked: false,
  };
}
