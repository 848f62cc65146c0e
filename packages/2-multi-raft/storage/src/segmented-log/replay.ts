import type { Entry, HardState } from '@flotilla/raft-core';
import { EMPTY_HARD_STATE } from '../log/group-state.js';
import { PackedEntries } from '../log/packed-entries.js';
import type { EntryRuns, RecordOf } from './group-record.js';
import type { RecoveredGroup, SnapshotMark } from '../log-engine.js';

/** A group during replay. */
interface ReplayedGroup {
  hardState: HardState | undefined;
  snapshotMark: SnapshotMark | undefined;
  /** Contiguous ranges of entries, ascending, none of them empty. */
  ranges: PackedEntries[];
}

/**
 * Rebuilds the groups from the records of the log, in order.
 *
 * Compaction drops records that later ones supersede. During replay there may therefore be gaps between entries: a
 * later record will replace or delete the entries after a gap. No gap may remain at the end.
 */
export class Replay {
  readonly #groups = new Map<number, ReplayedGroup>();

  /** Applies a record. The bytes of its entries must not change. */
  apply(write: RecordOf<EntryRuns>): void {
    let group = this.#groups.get(write.group);
    if (group === undefined || write.removed === true) {
      group = { hardState: undefined, snapshotMark: undefined, ranges: [] };
      this.#groups.set(write.group, group);
    }
    if (write.snapshotMark !== undefined) group.snapshotMark = write.snapshotMark;
    if (write.resetLog === true) group.ranges = [];
    if (write.hardState !== undefined) group.hardState = write.hardState;
    if (write.entries !== undefined) replaceSuffix(group.ranges, write.entries);
    if (write.compactTo !== undefined) dropUpTo(group.ranges, write.compactTo);
  }

  /** Call after each segment, so that a few live entries do not keep all of it in memory. */
  settle(): void {
    for (const { ranges } of this.#groups.values()) for (const range of ranges) range.settle();
  }

  /** The groups, sorted by id, or the reason why records are missing. */
  finish(): { readonly groups: readonly RecoveredGroup[] } | { readonly refused: string } {
    const groups: RecoveredGroup[] = [];
    for (const [group, { hardState, snapshotMark, ranges }] of this.#groups) {
      const [entries = new PackedEntries(), behind] = ranges;
      const mark = snapshotMark?.index ?? 0;
      const first = entries.at(0)?.index ?? mark + 1;
      const last = entries.at(-1)?.index ?? mark;
      if (behind !== undefined || first > mark + 1 || last < mark) {
        return {
          refused:
            `group ${group} has entries ${first} to ${last}${behind === undefined ? '' : `, entries from ${behind.at(0)?.index}`} ` +
            `and the snapshot mark ${mark}, but those in between are missing`,
        };
      }
      if (hardState === undefined && snapshotMark === undefined && entries.length === 0) continue;
      groups.push(withEntries({ group, hardState: hardState ?? EMPTY_HARD_STATE, snapshotMark }, entries));
    }
    groups.sort((a, b) => a.group - b.group);
    return { groups };
  }
}

function withEntries(group: Omit<RecoveredGroup, 'entries'>, packed: PackedEntries): RecoveredGroup {
  let entries: readonly Entry[] | undefined;
  const recovered = {
    ...group,
    get entries(): readonly Entry[] {
      return (entries ??= packed.slice());
    },
  };
  // Not enumerable: a copy with other entries must not inherit it.
  return Object.defineProperty(recovered, 'packed', { value: packed });
}

function replaceSuffix(ranges: PackedEntries[], entries: EntryRuns): void {
  if (entries.length === 0) return;
  const { first } = entries;
  for (let tail = ranges.at(-1); tail !== undefined && (tail.at(-1)?.index ?? 0) >= first; tail = ranges.at(-1)) {
    tail.truncate(Math.max(0, first - (tail.at(0)?.index ?? 0)));
    if (tail.length === 0) ranges.pop();
  }
  let range = ranges.at(-1);
  if (range === undefined || range.at(-1)?.index !== first - 1) ranges.push((range = new PackedEntries()));
  for (const run of entries.runs) range.borrow(run);
}

function dropUpTo(ranges: PackedEntries[], compactTo: number): void {
  for (let head = ranges[0]; head !== undefined && (head.at(0)?.index ?? 0) <= compactTo; head = ranges[0]) {
    head.drop(compactTo - (head.at(0)?.index ?? 0) + 1);
    if (head.length === 0) ranges.shift();
  }
}
