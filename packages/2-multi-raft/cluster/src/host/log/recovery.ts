import { type FlotillaError, invalidConfig } from '@flotilla/errors/internal';
import type { HardState } from '@flotilla/raft-core';
import type { GroupWrite, RecoveredGroup, SnapshotMark, StoredSnapshot } from '@flotilla/storage';
import { storageCorrupt } from '../errors.js';
import { EMPTY_LOG, type GroupLogStart } from '../group/group-log.js';

/** How a group starts from its stored log and snapshot. */
export interface RecoveryPlan<Stored extends SnapshotMark = StoredSnapshot> {
  readonly log: GroupLogStart;
  /** The snapshot to restore the state machine from; undefined if it starts empty. */
  readonly restoreFrom: Stored | undefined;
  /** A write that completes an interrupted installation. It must be durable first. */
  readonly repair: GroupWrite | undefined;
  /** The hard state as the disk has it once `repair` is written. */
  readonly hardState: HardState;
}

/**
 * Reconciles the log of a group with its newest snapshot, or with the checkpoint of a machine on disk.
 *
 * - The state machine begins with the newest complete snapshot, and delivery begins just after it.
 * - A snapshot that is newer than the log's mark, and within the log, was taken here, and its mark was lost with the
 *   crash.
 * - A snapshot beyond the log, or in conflict with it, was received from a leader and verified, and the crash came
 *   before the log was dropped for it: the installation is finished now. Its content is committed, so nothing is lost
 *   by that.
 *
 * @throws StorageCorrupt when the log was compacted under a snapshot that is not there, or claims more to be committed
 * than it holds.
 */
export function planRecovery<Stored extends SnapshotMark>(
  group: number,
  found: RecoveredGroup | undefined,
  stored: Stored | undefined,
): RecoveryPlan<Stored> {
  const hardState = found?.hardState ?? EMPTY_LOG.hardState;
  const entries = found?.packed ?? found?.entries ?? [];
  const mark = found?.snapshotMark;
  if (mark !== undefined && mark.index > 0 && (stored === undefined || stored.index < mark.index)) {
    throw corrupt(
      group,
      `its log begins behind a snapshot at ${mark.index}, and the newest one that is stored ${stored === undefined ? 'does not exist' : `is at ${stored.index}`}`,
    );
  }
  if (stored !== undefined && !holds(entries, mark, stored)) return finishInstallation(group, hardState, stored);
  if (found !== undefined && lacksCommittedEntries(found)) {
    throw corrupt(group, `${hardState.commit} is known to be committed, and its log ends at ${lastIndexOf(found)}`);
  }
  const commit = Math.max(hardState.commit, stored?.index ?? 0);
  return {
    log: { hardState: { ...hardState, commit }, snapshot: stored === undefined ? undefined : markOf(stored), entries },
    restoreFrom: stored,
    repair: undefined,
    hardState,
  };
}

/** Whether a log has lost entries that it had acknowledged. Its replica must never vote again. */
export function lacksCommittedEntries(found: RecoveredGroup): boolean {
  return found.hardState.commit > lastIndexOf(found);
}

function lastIndexOf(found: RecoveredGroup): number {
  return (found.packed ?? found.entries).at(-1)?.index ?? found.snapshotMark?.index ?? 0;
}

/** Whether the log agrees with the snapshot: its index is the log's own mark, or an entry of the same term. */
function holds(entries: GroupLogStart['entries'], mark: SnapshotMark | undefined, stored: SnapshotMark): boolean {
  if (mark !== undefined && mark.index === stored.index) return mark.term === stored.term;
  const first = entries.at(0);
  if (first === undefined || stored.index < first.index) return false;
  return entries.at(stored.index - first.index)?.term === stored.term;
}

function finishInstallation<Stored extends SnapshotMark>(
  group: number,
  before: HardState,
  stored: Stored,
): RecoveryPlan<Stored> {
  const term = Math.max(before.term, stored.term);
  const hardState: HardState = {
    term,
    vote: term === before.term ? before.vote : 0,
    commit: stored.index,
  };
  const mark = markOf(stored);
  return {
    log: { hardState, snapshot: mark, entries: [] },
    restoreFrom: stored,
    repair: { group, snapshotMark: mark, resetLog: true, hardState },
    hardState,
  };
}

function markOf(stored: SnapshotMark): SnapshotMark {
  return { index: stored.index, term: stored.term, confState: stored.confState };
}

function corrupt(group: number, reason: string): FlotillaError<'StorageCorrupt'> {
  return storageCorrupt(
    { path: `group ${group}`, offset: 0, reason },
    `the stored data of group ${group} is inconsistent: ${reason}. This replica does not vote until its peers have rebuilt it`,
  );
}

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

/** What a node expects its log to hold. */
export interface ExpectedLog {
  /** The groups that have had a record in this log, according to the catalog. */
  readonly established: readonly number[];
  /** If given, a log with any other group belongs to another kind of node. Otherwise such groups are dropped. */
  readonly claimed?: readonly number[] | undefined;
}

/**
 * Detects a lost or swapped log. A replica whose records are gone may have voted, and must not start as a new one.
 *
 * @throws InvalidConfig, StorageCorrupt
 */
export function checkLog(found: ReadonlyMap<number, RecoveredGroup>, { established, claimed }: ExpectedLog): void {
  const foreign = [...found.keys()].filter((group) => claimed?.includes(group) === false);
  if (foreign.length > 0) {
    const reason = `the log holds groups ${foreign.slice(0, 8).join(', ')}, which this node does not know`;
    throw invalidConfig('storage', reason, {
      message: `storage: ${reason}. The folder belongs to another kind of node; nothing was changed`,
    });
  }
  const lost = established.filter((group) => !found.has(group));
  if (lost.length === 0) return;
  const reason = `the log of groups ${lost.join(', ')} is gone, and the catalog says that there was one`;
  throw storageCorrupt(
    { path: 'log', offset: 0, reason },
    `${reason}: without it this node could vote twice. Restore the data folder as a whole, or start with an empty one as a new node ` +
      'and replace this one by it (members replace)',
  );
}
