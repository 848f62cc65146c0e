import type { HardState } from '@flotilla/raft-core';
import type { GroupWrite, RecoveredGroup } from '@flotilla/storage';

/**
 * The terms and votes of dropped replicas. A node can return to a group under the same id, and must not vote a second
 * time in a term (Raft paper, section 5.2). They stay in the log as hard states without entries.
 */
export class KeptVotes {
  readonly #votes = new Map<number, HardState>();

  /** A replica is dropped. Returns what must stay in the log. */
  keep(group: number, { term, vote }: HardState): HardState {
    const kept = { term, vote, commit: 0 };
    this.#votes.set(group, kept);
    return kept;
  }

  /** A start found a group that is not held. Returns the write that finishes its drop, unless only the vote is left. */
  recovered({ group, hardState, snapshotMark, entries }: RecoveredGroup): GroupWrite[] {
    const kept = this.keep(group, hardState);
    return snapshotMark === undefined && entries.length === 0 ? [] : [{ group, removed: true, hardState: kept }];
  }

  /** The log with which a new replica of the group starts; undefined if there was none before. */
  logOf(group: number): RecoveredGroup | undefined {
    const hardState = this.#votes.get(group);
    return hardState && { group, hardState, snapshotMark: undefined, entries: [] };
  }
}
