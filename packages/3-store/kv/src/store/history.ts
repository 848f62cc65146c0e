import type { VersionTable } from './version-table.js';
import type { Version } from './version.js';

const ROWS_MIN = 64;

/**
 * All versions above the compaction point in the order in which they were written: by revision, and within one by their
 * place in the transaction. A position counts versions since the store began, and stays valid while earlier ones are
 * dropped.
 */
export class History {
  readonly #table: VersionTable;
  #rows = new Int32Array(ROWS_MIN);
  /** Position of `#rows[0]`. */
  #base = 0;
  #first = 0;
  #end = 0;

  constructor(table: VersionTable) {
    this.#table = table;
  }

  /** Position of the first version that is held; equals `end` when there is none. */
  get first(): number {
    return this.#first;
  }

  /** Position after the last version. */
  get end(): number {
    return this.#end;
  }

  /** Memory of the list, without the versions, in bytes. */
  get bytes(): number {
    return this.#rows.byteLength;
  }

  push({ row }: Version): void {
    if (this.#end - this.#base === this.#rows.length) this.#resize();
    this.#rows[this.#end++ - this.#base] = row;
    this.#table.share(row);
  }

  /** The version at a position from `first` to `end` - 1. */
  at(position: number): Version {
    return this.#table.at(this.#rowAt(position));
  }

  /** Removes the last version. */
  pop(): Version | undefined {
    if (this.#end === this.#first) return undefined;
    const last = this.at(--this.#end);
    this.#table.release(last.row);
    return last;
  }

  /** Position of the first held version with a revision of at least `revision`. */
  seek(revision: number): number {
    let low = this.#first;
    let high = this.#end;
    while (low < high) {
      const middle = low + ((high - low) >>> 1);
      if (this.at(middle).mod < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Drops the versions before `position`. A reader that outlives this must pin its first revision. */
  dropBefore(position: number): void {
    for (; this.#first < position; this.#first++) this.#table.release(this.#rowAt(this.#first));
    if (this.#rows.length > ROWS_MIN + 8 * (this.#end - this.#first)) this.#resize();
  }

  /** The versions from `position` to the end as they are now, for a reader that outlives later changes. */
  slice(position: number): HistorySlice {
    const length = this.#end - position;
    const at = (index: number): Version => this.at(position + index);
    const held = (index: number): Version | undefined => (position + index < this.#first ? undefined : at(index));
    let versions: HistorySlice['versions'] | undefined;
    return {
      from: 0,
      to: length,
      at,
      get versions() {
        return (versions ??= Array.from({ length }, (_, index) => held(index)));
      },
    };
  }

  #rowAt(position: number): number {
    return this.#rows[position - this.#base] as number;
  }

  #resize(): void {
    const rows = new Int32Array(ROWS_MIN + 2 * (this.#end - this.#first));
    rows.set(this.#rows.subarray(this.#first - this.#base, this.#end - this.#base));
    this.#rows = rows;
    this.#base = this.#first;
  }
}

/** The versions [from, to) of a history. None of them is dropped while their revisions are pinned. */
export interface HistorySlice {
  readonly at: (index: number) => Version;
  /** Decodes all versions at once. `at` needs less memory. */
  readonly versions: readonly (Version | undefined)[];
  readonly from: number;
  readonly to: number;
}
