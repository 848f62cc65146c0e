import { EMPTY_CONFIGURATION } from '../conf-change/configuration.js';
import { invariant, unreachable } from '../invariant.js';
import type { Entry } from './entry.js';
import { countWithin } from './entry-size.js';
import type { ConfState, Snapshot } from './snapshot.js';
import type { HardState, Storage } from './storage.js';

const NO_BYTES = new Uint8Array(0);

/** Hard state of a new node. */
export const EMPTY_HARD_STATE: HardState = { term: 0, vote: 0, commit: 0 };

/** No snapshot. */
export const EMPTY_SNAPSHOT: Snapshot = { index: 0, term: 0, confState: EMPTY_CONFIGURATION, data: NO_BYTES };

/**
 * The stable part of a log in memory, for tests and examples. The host writes it and the core reads it. Nothing
 * survives the process.
 */
export class MemoryStorage implements Storage {
  private hardState: HardState = EMPTY_HARD_STATE;
  private latest: Snapshot = EMPTY_SNAPSHOT;
  /** Index and term just before the first entry. */
  private before: number = 0;
  private beforeTerm: number = 0;
  private log: Entry[] = [];

  initialState(): { readonly hardState: HardState; readonly confState: ConfState } {
    return { hardState: this.hardState, confState: this.latest.confState };
  }

  entries(low: number, high: number, maxSizeBytes: number): readonly Entry[] | 'compacted' | 'unavailable' {
    if (low <= this.before) return 'compacted';
    if (high > this.before + this.log.length + 1) return 'unavailable';
    const from = low - this.before - 1;
    const count = countWithin(this.log, from, high - this.before - 1, maxSizeBytes);
    return this.log.slice(from, from + count);
  }

  term(index: number): number | 'compacted' | 'unavailable' {
    if (index < this.before) return 'compacted';
    if (index === this.before) return this.beforeTerm;
    const entry = this.log[index - this.before - 1];
    return entry === undefined ? 'unavailable' : entry.term;
  }

  lastIndex(): number {
    return this.before + this.log.length;
  }

  firstIndex(): number {
    return this.before + 1;
  }

  snapshot(): Snapshot | 'unavailable' {
    return this.latest;
  }

  setHardState(hardState: HardState): void {
    this.hardState = hardState;
  }

  /**
   * Appends entries. If the first index is not beyond the last one, they replace the suffix. Compacted entries are
   * skipped.
   */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    const next = this.before + this.log.length + 1;
    invariant(first.index <= next, () => `append at ${first.index} leaves a gap after ${next - 1}`);
    const skip = Math.max(0, this.before + 1 - first.index);
    if (skip >= entries.length) return;
    if (first.index + skip < next) this.log.length = first.index + skip - this.before - 1;
    const log = this.log;
    // `push` reserves room for 16 more entries, which an idle group does not need.
    if (log.length === 0) this.log = entries.slice(skip);
    else for (let i = skip; i < entries.length; i++) log.push(entries[i] as Entry);
  }

  /** Replaces the whole log by a snapshot. Returns false and changes nothing if there already is a newer snapshot. */
  applySnapshot(snapshot: Snapshot): boolean {
    if (snapshot.index <= this.latest.index) return false;
    this.latest = snapshot;
    this.before = snapshot.index;
    this.beforeTerm = snapshot.term;
    this.log = [];
    return true;
  }

  /**
   * Creates the snapshot that `snapshot()` returns from now on. The log is not changed: see `compact`.
   *
   * @throws RaftInvariantError if `index` is not above that of the last snapshot, or is beyond the last index
   */
  createSnapshot(index: number, confState: ConfState, data: Uint8Array): Snapshot {
    invariant(index > this.latest.index, () => `snapshot ${index} is not newer than ${this.latest.index}`);
    const term = this.term(index);
    if (typeof term !== 'number') {
      return unreachable(`snapshot ${index} is outside the log (${this.before}, ${this.lastIndex()}]`);
    }
    this.latest = { index, term, confState, data };
    return this.latest;
  }

  /**
   * Deletes all entries up to and including `index`. Returns false if they have been deleted already.
   *
   * @throws RaftInvariantError if `index` is beyond the last index
   */
  compact(index: number): boolean {
    if (index <= this.before) return false;
    const term = this.term(index);
    if (typeof term !== 'number') {
      return unreachable(`cannot compact up to ${index}: the last index is ${this.lastIndex()}`);
    }
    this.log = this.log.slice(index - this.before);
    this.before = index;
    this.beforeTerm = term;
    return true;
  }
}
