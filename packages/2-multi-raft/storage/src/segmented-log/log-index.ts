import { SECTOR_BYTES } from '../files.js';
import type { GroupWrite } from '../log-engine.js';
import type { EntryRuns, RecordOf } from './group-record.js';
import type { Segment } from './segment.js';

/** The entries of one group in one segment. */
interface Extent {
  segment: Segment;
  first: number;
  last: number;
  /** Their estimated size. */
  bytes: number;
}

/** Estimated size of a hard state or a snapshot mark. */
const FIXED_RECORD_BYTES = 64;

/** A record's share of the size of its batch on disk: the estimated cost of keeping it. */
export function shareOf(recordBytes: number, payloadBytes: number, sectors: number): number {
  return Math.ceil((recordBytes * sectors * SECTOR_BYTES) / payloadBytes);
}

/** The locations of one group's live records. */
export class GroupIndex {
  hardStateSegment: Segment | undefined;
  hardStateSequence: number = 0;
  markSegment: Segment | undefined;
  markSequence: number = 0;
  markIndex: number = 0;
  /** The sequence of the last record whose entries did not continue earlier ones, and so may have replaced some. */
  replacedSequence: number = 0;
  /** Sorted by index. After recovery there are no gaps, and at most one extent per segment. */
  readonly extents: Extent[] = [];

  /** Index of the first entry, or of the next one if there is none. */
  get first(): number {
    return this.extents[0]?.first ?? this.markIndex + 1;
  }

  /** Index of the next entry. */
  get next(): number {
    return (this.extents.at(-1)?.last ?? this.markIndex) + 1;
  }

  /** A group without any data does not exist. */
  get isEmpty(): boolean {
    return this.hardStateSegment === undefined && this.markSegment === undefined && this.extents.length === 0;
  }

  extentIn(segment: Segment): Readonly<Extent> | undefined {
    for (let i = this.extents.length - 1; i >= 0; i--) if (this.extents[i]?.segment === segment) return this.extents[i];
    return undefined;
  }
}

/** The locations of the live records of all groups, kept in memory for compaction. */
export class LogIndex {
  readonly groups: Map<number, GroupIndex> = new Map();

  /** Adds a durable record; `bytes` is its share of its batch. Records must come in log order. */
  apply(write: GroupWrite | RecordOf<EntryRuns>, sequence: number, segment: Segment, bytes: number): void {
    let index = this.groups.get(write.group);
    if (index === undefined) this.groups.set(write.group, (index = new GroupIndex()));
    if (write.removed === true) {
      setHardState(index, undefined, 0);
      setMark(index, undefined, 0, 0);
    }
    if (write.snapshotMark !== undefined) setMark(index, segment, sequence, write.snapshotMark.index);
    if (write.removed === true || write.resetLog === true) truncateFrom(index, 0);
    if (write.hardState !== undefined) setHardState(index, segment, sequence);
    const { entries } = write;
    if (entries !== undefined && entries.length > 0) {
      const first = 'first' in entries ? entries.first : (entries[0]?.index ?? 0);
      if (index.extents.at(-1)?.last !== first - 1) index.replacedSequence = sequence;
      append(index, segment, first, first + entries.length - 1, bytes);
    }
    if (write.compactTo !== undefined) dropUpTo(index, write.compactTo);
    if (index.isEmpty) this.groups.delete(write.group);
  }

  /** The groups that have live records in a segment. */
  groupsIn(segment: Segment): number[] {
    const isIn = (index: GroupIndex): boolean =>
      index.hardStateSegment === segment || index.markSegment === segment || index.extentIn(segment) !== undefined;
    return [...this.groups].flatMap(([group, index]) => (isIn(index) ? group : []));
  }

  /** Moves everything in `sources` to `target`, which now has the data. */
  retarget(sources: ReadonlySet<Segment>, target: Segment): void {
    target.liveBytes = 0;
    for (const index of this.groups.values()) {
      if (index.hardStateSegment !== undefined && sources.has(index.hardStateSegment)) {
        index.hardStateSegment = target;
        target.liveBytes += FIXED_RECORD_BYTES;
      }
      if (index.markSegment !== undefined && sources.has(index.markSegment)) {
        index.markSegment = target;
        target.liveBytes += FIXED_RECORD_BYTES;
      }
      mergeExtents(index.extents, sources, target);
    }
  }

  /** The ranges against which appends are checked. */
  *ranges(): Iterable<readonly [group: number, first: number, next: number, mark: number]> {
    for (const [group, index] of this.groups) yield [group, index.first, index.next, index.markIndex];
  }
}

function setHardState(index: GroupIndex, segment: Segment | undefined, sequence: number): void {
  if (index.hardStateSegment !== undefined) index.hardStateSegment.liveBytes -= FIXED_RECORD_BYTES;
  if (segment !== undefined) segment.liveBytes += FIXED_RECORD_BYTES;
  index.hardStateSegment = segment;
  index.hardStateSequence = sequence;
}

function setMark(index: GroupIndex, segment: Segment | undefined, sequence: number, markIndex: number): void {
  if (index.markSegment !== undefined) index.markSegment.liveBytes -= FIXED_RECORD_BYTES;
  if (segment !== undefined) segment.liveBytes += FIXED_RECORD_BYTES;
  index.markSegment = segment;
  index.markSequence = sequence;
  index.markIndex = markIndex;
}

function append(index: GroupIndex, segment: Segment, first: number, last: number, bytes: number): void {
  truncateFrom(index, first);
  segment.liveBytes += bytes;
  const before = index.extents.at(-1);
  if (before !== undefined && before.segment === segment && before.last === first - 1) {
    before.last = last;
    before.bytes += bytes;
  } else {
    index.extents.push({ segment, first, last, bytes });
  }
}

/** Removes the entries from `first`. */
function truncateFrom(index: GroupIndex, first: number): void {
  for (let tail = index.extents.at(-1); tail !== undefined && tail.last >= first; tail = index.extents.at(-1)) {
    if (tail.first >= first) {
      tail.segment.liveBytes -= tail.bytes;
      index.extents.pop();
    } else {
      shrink(tail, tail.first, first - 1);
    }
  }
}

/** Removes the entries up to `compactTo`. */
function dropUpTo(index: GroupIndex, compactTo: number): void {
  for (let head = index.extents[0]; head !== undefined && head.first <= compactTo; head = index.extents[0]) {
    if (head.last <= compactTo) {
      head.segment.liveBytes -= head.bytes;
      index.extents.shift();
    } else {
      shrink(head, compactTo + 1, head.last);
    }
  }
}

function shrink(extent: Extent, first: number, last: number): void {
  const kept = Math.ceil((extent.bytes * (last - first + 1)) / (extent.last - extent.first + 1));
  extent.segment.liveBytes -= extent.bytes - kept;
  extent.first = first;
  extent.last = last;
  extent.bytes = kept;
}

function mergeExtents(extents: Extent[], sources: ReadonlySet<Segment>, target: Segment): void {
  let merged: Extent | undefined;
  let kept = 0;
  for (const extent of extents) {
    if (!sources.has(extent.segment)) {
      extents[kept++] = extent;
      continue;
    }
    target.liveBytes += extent.bytes;
    if (merged === undefined) {
      merged = { segment: target, first: extent.first, last: extent.last, bytes: extent.bytes };
      extents[kept++] = merged;
    } else {
      merged.last = extent.last;
      merged.bytes += extent.bytes;
    }
  }
  extents.length = kept;
}
