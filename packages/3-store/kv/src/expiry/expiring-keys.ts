import { NO_DEADLINE } from '@flotilla/protocol/internal';
import { SortedRows } from '../store/sorted-rows.js';
import type { VersionTable } from '../store/version-table.js';
import { NO_ROW, type Version } from '../store/version.js';
import type { KeyTime } from './key-time.js';

/** Memory that an expiry adds to its key, in bytes: the deadline, and a place in the order. */
const EXPIRY_BYTES = 16;

/**
 * The live versions that have a deadline, the earliest first. It follows from the versions, so snapshots do not contain
 * it. Keys that left in a split stay until they are purged or due.
 */
export class ExpiringKeys {
  /** The clock of the deadlines. Undefined: they are still in the group's time, until a tick logs a clock. */
  time: KeyTime | undefined;
  readonly #table: VersionTable;
  readonly #rows: SortedRows;

  constructor(table: VersionTable) {
    const keyOf = (row: number): string => sortKeyOf(table.at(row));
    this.#table = table;
    this.#rows = new SortedRows({ keyOf, compare: (row, key) => compareText(keyOf(row), key) });
  }

  get size(): number {
    return this.#rows.size;
  }

  /** Memory in bytes; an estimate. */
  get bytes(): number {
    return this.#rows.size * EXPIRY_BYTES;
  }

  /** The earliest deadline; Infinity: there is none. */
  get firstDeadline(): number {
    const { first } = this.#rows;
    return first === NO_ROW ? Infinity : this.#table.at(first).deadline;
  }

  /** The newest version of a key has changed. Undefined: the key has none. */
  replace(before: Version | undefined, after: Version | undefined): void {
    if (before !== undefined && before.deadline !== NO_DEADLINE) this.#rows.delete(sortKeyOf(before));
    if (after !== undefined && after.deadline !== NO_DEADLINE) this.#rows.set(sortKeyOf(after), after.row);
  }

  /** The first versions whose deadline is not after `timeMs`, at most `max`. */
  due(timeMs: number, max: number): Version[] {
    const due: Version[] = [];
    for (const row of this.#rows.ascending('')) {
      const version = this.#table.at(row);
      if (version.deadline > timeMs || due.push(version) === max) break;
    }
    return due;
  }
}

/** The deadline as seven bytes, the highest first, and then the key. */
function sortKeyOf({ deadline, key }: Version): string {
  const high = Math.floor(deadline / 2 ** 32);
  const low = deadline >>> 0;
  return (
    String.fromCharCode(
      high >>> 16,
      (high >>> 8) & 255,
      high & 255,
      low >>> 24,
      (low >>> 16) & 255,
      (low >>> 8) & 255,
      low & 255,
    ) + key
  );
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
