import { invariant } from '@flotilla/errors';
import type { ConfState, Entry, HardState, Snapshot, Storage } from '@flotilla/raft-core';
import { countWithin, EMPTY_CONFIGURATION, EMPTY_HARD_STATE } from '@flotilla/raft-core/internal';
import type { RecoveredGroup, SnapshotMark } from '@flotilla/storage';
import { PackedEntries } from '@flotilla/storage/engine';

const NO_BYTES = new Uint8Array(0);
/** A read creates an object for each entry. This many stay in the processor's cache until they are used. */
const READ_ENTRIES_MAX = 2_048;

/** The initial content of a group's log: recovered, or empty. */
export interface GroupLogStart {
  readonly hardState: HardState;
  /** The newest complete snapshot, whose state the state machine begins with; undefined: none. */
  readonly snapshot: SnapshotMark | undefined;
  /** Contiguous; begins at most one past the snapshot. */
  readonly entries: readonly Entry[] | PackedEntries;
}

/** The initial log of a new group. */
export const EMPTY_LOG: GroupLogStart = {
  hardState: EMPTY_HARD_STATE,
  snapshot: undefined,
  entries: [],
};

/** The total bytes of several logs. */
export interface LogBytes {
  total: number;
}

/**
 * The log of one group as its core reads it: all retained entries in memory, and the mark of the newest snapshot. It
 * includes entries whose write is still in flight; the core tracks what is durable.
 *
 * Invariant: entries are contiguous from `firstIndex`, and all earlier ones are applied. So a snapshot and the entries
 * can always catch a peer up, though after `evict` the snapshot has to be taken first.
 */
export class GroupLog implements Storage {
  /** Index and term of the entry before the first one; (0, 0) for a log that begins at 1. */
  #baseIndex = 0;
  #baseTerm = 0;
  readonly #entries: PackedEntries;
  /** The bytes that are included in `#counted`. */
  #bytes = 0;
  #counted: LogBytes | undefined;
  #hardState: HardState;
  #snapshot: SnapshotMark | undefined;
  /** The configuration as of the applied index, and an index from which it holds. */
  #confState: ConfState;
  #confIndex: number;
  #snapshotWanted = false;

  constructor(start: GroupLogStart = EMPTY_LOG) {
    this.#hardState = start.hardState;
    this.#snapshot = start.snapshot;
    this.#confState = start.snapshot?.confState ?? EMPTY_CONFIGURATION;
    this.#confIndex = start.snapshot?.index ?? 0;
    this.#entries = packed(start.entries);
    this.#findBase(start.snapshot);
    this.#recount();
    invariant(
      start.hardState.commit <= this.lastIndex(),
      () => `recovered commit ${start.hardState.commit} is above the last index ${this.lastIndex()}`,
    );
  }

  #findBase(snapshot: SnapshotMark | undefined): void {
    const first = this.#entries.at(0);
    const mark = snapshot?.index ?? 0;
    if (first === undefined || first.index === mark + 1) {
      this.#baseIndex = mark;
      this.#baseTerm = snapshot?.term ?? 0;
      return;
    }
    invariant(
      first.index >= 1 && first.index <= mark + 1,
      () => `the log begins at ${first.index} and the snapshot ends at ${mark}`,
    );
    if (first.index === 1) return;
    // The term of the entry before the first is lost, so the first entry becomes the base.
    this.#baseIndex = first.index;
    this.#baseTerm = first.term;
    this.#entries.drop(1);
  }

  #recount(): void {
    if (this.#counted !== undefined) this.#counted.total += this.#entries.bytes - this.#bytes;
    this.#bytes = this.#entries.bytes;
  }

  /** Moves the accounting of this log's bytes to `bytes`. Undefined stops it. */
  countInto(bytes: LogBytes | undefined): void {
    if (this.#counted !== undefined) this.#counted.total -= this.#bytes;
    this.#counted = bytes;
    if (bytes !== undefined) bytes.total += this.#bytes;
  }

  initialState(): { readonly hardState: HardState; readonly confState: ConfState } {
    return { hardState: this.#hardState, confState: this.#confState };
  }

  /** Whether entries after the snapshot were dropped from memory. */
  get hasEvicted(): boolean {
    return this.#baseIndex > (this.#snapshot?.index ?? 0);
  }

  /** The log in the form in which a start finds it. After `evict`, it names a snapshot that may not exist. */
  asRecovered(group: number): RecoveredGroup {
    const confState = this.#confState;
    const snapshotMark = this.hasEvicted ? { index: this.#baseIndex, term: this.#baseTerm, confState } : this.#snapshot;
    return { group, hardState: this.#hardState, snapshotMark, entries: this.#entries.slice() };
  }

  entries(low: number, high: number, maxSizeBytes: number): readonly Entry[] | 'compacted' | 'unavailable' {
    if (low <= this.#baseIndex) return 'compacted';
    if (high > this.lastIndex() + 1) return 'unavailable';
    const from = low - this.#baseIndex - 1;
    const entries = this.#entries.slice(from, from + Math.min(high - low, READ_ENTRIES_MAX), maxSizeBytes);
    const count = countWithin(entries, 0, entries.length, maxSizeBytes);
    return count === entries.length ? entries : entries.slice(0, count);
  }

  term(index: number): number | 'compacted' | 'unavailable' {
    if (index === this.#baseIndex) return this.#baseTerm;
    if (index < this.#baseIndex) return 'compacted';
    return index > this.lastIndex() ? 'unavailable' : this.#entries.termAt(index - this.#baseIndex - 1);
  }

  lastIndex(): number {
    return this.#baseIndex + this.#entries.length;
  }

  firstIndex(): number {
    return this.#baseIndex + 1;
  }

  /**
   * The oldest snapshot that helps a peer that lags behind the log. The sender takes a new one if it has none that
   * recent. It must reach the entries, and include the last membership change: a new member refuses one that does not
   * list it.
   */
  snapshot(): Snapshot {
    const index = Math.max(this.#snapshot?.index ?? 0, this.#confIndex, this.#baseIndex);
    const term = this.term(index);
    invariant(typeof term === 'number', () => `the applied entry ${index} is not in the log`);
    return { index, term, confState: this.#confState, data: NO_BYTES };
  }

  /** Term, vote and commit as they were last handed to the disk. */
  get hardState(): HardState {
    return this.#hardState;
  }

  /** The mark of the newest durable snapshot. */
  get snapshotMark(): SnapshotMark | undefined {
    return this.#snapshot;
  }

  /** Bytes of the commands that are held in memory. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Bytes of the commands after `index`; undefined if the log no longer has them all. */
  bytesAfter(index: number): number | undefined {
    if (index < this.#baseIndex) return undefined;
    let bytes = 0;
    for (let at = index - this.#baseIndex; at < this.#entries.length; at++) bytes += this.#entries.bytesAt(at);
    return bytes;
  }

  /** Entries held in memory. */
  get length(): number {
    return this.#entries.length;
  }

  /** Whether the log must become shorter. Reading it clears it. */
  takeSnapshotWanted(): boolean {
    const wanted = this.#snapshotWanted;
    this.#snapshotWanted = false;
    return wanted;
  }

  get isSnapshotWanted(): boolean {
    return this.#snapshotWanted;
  }

  /** Requests a snapshot, so that the log can be compacted. */
  wantSnapshot(): void {
    this.#snapshotWanted = true;
  }

  setHardState(hardState: HardState): void {
    this.#hardState = hardState;
  }

  /** The entries up to `index` are applied, and have led to this configuration. */
  confChanged(index: number, confState: ConfState): void {
    this.#confIndex = index;
    this.#confState = confState;
  }

  /** Appends; a first index at or below the last one replaces the suffix from there (Raft paper, section 5.3). */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    invariant(
      first.index > this.#baseIndex && first.index <= this.lastIndex() + 1,
      () => `append at ${first.index} to a log of [${this.firstIndex()}, ${this.lastIndex()}]`,
    );
    this.#entries.truncate(first.index - this.#baseIndex - 1);
    this.#entries.append(entries);
    this.#recount();
  }

  /** A snapshot from the leader replaces the log (Raft paper, section 7). */
  install(mark: SnapshotMark): void {
    this.#entries.truncate(0);
    this.#recount();
    this.#baseIndex = mark.index;
    this.#baseTerm = mark.term;
    this.#snapshot = mark;
    this.confChanged(mark.index, mark.confState);
    this.#snapshotWanted = false;
  }

  /** A snapshot of this node's own state became durable. */
  snapshotTaken(mark: SnapshotMark): void {
    invariant(
      mark.index <= this.lastIndex(),
      () => `a snapshot at ${mark.index} was taken of a log that ends at ${this.lastIndex()}`,
    );
    if (this.#snapshot === undefined || mark.index > this.#snapshot.index) this.#snapshot = mark;
  }

  /** Drops all entries up to and including `index`, which is not above the newest snapshot. */
  compact(index: number): void {
    if (index <= this.#baseIndex) return;
    invariant(
      this.#snapshot !== undefined && index <= this.#snapshot.index,
      () => `compaction to ${index} goes beyond the snapshot at ${this.#snapshot?.index ?? 0}`,
    );
    this.evict(index);
  }

  /** Drops applied entries up to and including `index` from memory. The disk must keep those after the snapshot. */
  evict(index: number): void {
    if (index <= this.#baseIndex) return;
    const dropped = index - this.#baseIndex;
    const last = this.#entries.at(dropped - 1);
    invariant(last !== undefined, () => `compaction to ${index} goes beyond the log's end ${this.lastIndex()}`);
    this.#entries.drop(dropped);
    this.#recount();
    this.#baseIndex = index;
    this.#baseTerm = last.term;
  }

  /** The index up to which to compact, so that at most `entriesMax` entries and `bytesMax` bytes remain. */
  compactionIndexKeeping(entriesMax: number, bytesMax: number): number {
    let bytes = 0;
    let at = this.#entries.length;
    while (at > 0 && this.#entries.length - at < entriesMax) {
      bytes += this.#entries.bytesAt(at - 1);
      if (bytes > bytesMax) break;
      at--;
    }
    return this.#baseIndex + at;
  }
}

function packed(entries: GroupLogStart['entries']): PackedEntries {
  if ('clone' in entries) return entries.clone();
  const own = new PackedEntries();
  own.append(entries);
  return own;
}
