import type { Entry } from '@flotilla/raft-core';

/**
 * The observed log of a replica, in memory or on disk.
 *
 * Invariant: entries are contiguous from `firstIndex`, which is one past `baseIndex`.
 */
export class EntryLog {
  /** The index before the first entry: that of a snapshot or a compacted entry, or 0. */
  baseIndex = 0;
  /** The term at `baseIndex`, or -1 if it is unknown. */
  baseTerm = 0;
  #entries: Entry[] = [];

  get firstIndex(): number {
    return this.baseIndex + 1;
  }

  /** `baseIndex` for a log without entries. */
  get lastIndex(): number {
    return this.baseIndex + this.#entries.length;
  }

  /** The entries, in order. Do not modify them. */
  get entries(): readonly Entry[] {
    return this.#entries;
  }

  /** Undefined for a compacted index, or one beyond the end. */
  entryAt(index: number): Entry | undefined {
    return this.#entries[index - this.baseIndex - 1];
  }

  /** The term at `index`, which may be `baseIndex`. -1 if it is unknown. */
  termAt(index: number): number {
    if (index === this.baseIndex) return this.baseTerm;
    return this.#entries[index - this.baseIndex - 1]?.term ?? -1;
  }

  /** Appends entries, replacing those at or after their first index. After a gap, all earlier entries are unknown. */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    if (first.index <= this.baseIndex || first.index > this.lastIndex + 1) {
      this.reset(first.index - 1, -1);
    }
    this.#entries.length = first.index - this.baseIndex - 1;
    for (let at = 0; at < entries.length; at++) this.#entries.push(entries[at] as Entry);
  }

  /** Empties the log, which then continues after a snapshot at `index`. */
  reset(index: number, term: number): void {
    this.baseIndex = index;
    this.baseTerm = term;
    this.#entries = [];
  }

  /** Drops the entries up to and including `index`. */
  compact(index: number): void {
    if (index <= this.baseIndex) return;
    const term = this.termAt(index);
    this.#entries = this.#entries.slice(index - this.baseIndex);
    this.baseIndex = index;
    this.baseTerm = term;
  }

  /** Replaces the contents with those of `other`. */
  copy(other: EntryLog): void {
    this.baseIndex = other.baseIndex;
    this.baseTerm = other.baseTerm;
    this.#entries = other.#entries.slice();
  }
}
