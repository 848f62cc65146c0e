import type { HardState } from '@flotilla/raft-core';
import type { GroupWrite, RecoveredGroup, SnapshotMark } from '@flotilla/storage';
import { EntryLog } from './entry-log.js';

const EMPTY_HARD_STATE: HardState = { term: 0, vote: 0, commit: 0 };

/** The durable state of one group on one disk, rebuilt from the completed batches. */
export class DiskImage {
  readonly group: number;
  hardState: HardState = EMPTY_HARD_STATE;
  snapshotMark: SnapshotMark | undefined = undefined;
  readonly log: EntryLog = new EntryLog();
  /** False until the first write, while the image has the initial state of a group. */
  isWritten = false;
  /** The computer was wiped or the replica dropped. The image keeps its last contents. */
  isGone = false;
  /** The image of the node's previous replica of this group, whose promises still count. */
  former: DiskImage | undefined = undefined;

  constructor(group: number) {
    this.group = group;
  }

  /** Whether the disk has this entry or a snapshot that covers it, or had it when it was lost. */
  holds(index: number, term: number): boolean {
    if (index <= (this.snapshotMark?.index ?? 0) || index <= this.log.baseIndex) return true;
    return this.log.termAt(index) === term || (this.former?.holds(index, term) ?? false);
  }

  /**
   * Whether a vote for `candidate` in `term` is or was on the disk. After a later term, any earlier vote is possible.
   */
  mayHaveVoted(term: number, candidate: number): boolean {
    const { hardState } = this;
    if (hardState.term > term || (hardState.term === term && hardState.vote === candidate)) return true;
    return this.former?.mayHaveVoted(term, candidate) ?? false;
  }

  /** Applies a durable write that does not drop the group, in the order that `GroupWrite` specifies. */
  apply(write: GroupWrite): void {
    const { snapshotMark, hardState, entries, compactTo } = write;
    this.isWritten = true;
    if (snapshotMark !== undefined) this.snapshotMark = snapshotMark;
    if (write.resetLog === true) {
      const mark = this.snapshotMark;
      this.log.reset(mark?.index ?? 0, mark?.term ?? 0);
    }
    if (hardState !== undefined) this.hardState = hardState;
    if (entries !== undefined) this.log.append(entries);
    if (compactTo !== undefined) this.log.compact(compactTo);
  }

  /** Replaces the image with what recovery found. */
  recovered({ hardState, snapshotMark, entries }: RecoveredGroup): void {
    this.isWritten = true;
    this.hardState = hardState;
    this.snapshotMark = snapshotMark;
    const first = entries[0];
    const mark = snapshotMark?.index ?? 0;
    if (first === undefined || first.index === mark + 1) this.log.reset(mark, snapshotMark?.term ?? 0);
    else this.log.reset(first.index - 1, first.index === 1 ? 0 : -1);
    this.log.append(entries);
  }

  copy(): DiskImage {
    const copy = new DiskImage(this.group);
    copy.isWritten = this.isWritten;
    copy.hardState = this.hardState;
    copy.snapshotMark = this.snapshotMark;
    copy.log.copy(this.log);
    return copy;
  }
}
