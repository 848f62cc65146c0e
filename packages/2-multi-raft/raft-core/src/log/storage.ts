import type { Entry } from './entry.js';
import type { ConfState, Snapshot } from './snapshot.js';

/** The state that must survive a crash, besides the log (Raft paper, figure 2). `commit` is only a hint. */
export interface HardState {
  readonly term: number;
  /** The candidate that this node voted for in `term`; 0: none. */
  readonly vote: number;
  readonly commit: number;
}

/**
 * The stable part of one group's log, read by the core. All calls are synchronous.
 *
 * `entries` and `term` return `'compacted'` for an index that has been deleted, and `'unavailable'` above the last
 * index. `snapshot` returns `'unavailable'` if there is none at the moment; the core asks again later.
 */
export interface Storage {
  initialState(): { readonly hardState: HardState; readonly confState: ConfState };
  /**
   * Entries in [low, high), at least one and otherwise at most `maxSizeBytes`. The core does not modify the array, so
   * it may be shared.
   */
  entries(low: number, high: number, maxSizeBytes: number): readonly Entry[] | 'compacted' | 'unavailable';
  /** Term of the entry at `index`, which may be `firstIndex() - 1`. */
  term(index: number): number | 'compacted' | 'unavailable';
  lastIndex(): number;
  /** First index in the log. If the log is empty, one past the snapshot. */
  firstIndex(): number;
  snapshot(): Snapshot | 'unavailable';
}
