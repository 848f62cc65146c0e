import { ByteReader, ByteWriter, copyRange } from '@flotilla/bytes/internal';
import { RecordSlabs, type Slab } from './record-slabs.js';
import { deletedAt, RECORD_DELETE, RECORD_PUT, type VersionFields, writeRecordHead } from './version-record.js';
import { NO_ROW, Version } from './version.js';

/** The columns of a row. A free row has no slab, and `PREV` is the next free one. */
const SLAB = 0;
const START = 1;
const PREV = 2;
/** The record's length, times 2, plus 1 while both a chain and the history hold the row. */
const SIZE = 3;
const COLUMNS = 4;
const NO_SLAB = -1;
const FIRST_ROWS = 64;

const EMPTY = new Uint8Array(0);
/** Reused for the head of each record. */
const head = new ByteWriter();

/**
 * All versions of a store, without an object for any: the garbage collector has nothing to visit, however large the
 * store is. A version is a row of numbers that says where its record is. Indexes refer to the row, so records can move.
 */
export class VersionTable {
  #cells = new Int32Array(FIRST_ROWS * COLUMNS);
  readonly #slabs = new RecordSlabs((slab) => this.#evacuate(slab));
  /** No row from this one on has ever been used. */
  #end = NO_ROW + 1;
  #firstFree = NO_ROW;
  #size = 0;

  /** Memory of the records and their rows, in bytes. Free rows do not count, since the next writes use them. */
  get bytes(): number {
    return this.#slabs.bytes + this.#size * COLUMNS * Int32Array.BYTES_PER_ELEMENT;
  }

  get heapBytes(): number {
    return this.#slabs.heapBytes;
  }

  at(row: number): Version {
    return new Version(this.#slabOf(row).bytes, this.#cell(row, START), row, this);
  }

  /** The newest version before the one in this row that is not above `revision`. */
  before(row: number, revision: number): Version | undefined {
    for (let prev = this.#cell(row, PREV); prev !== NO_ROW; prev = this.#cell(prev, PREV)) {
      // The chain of a hot key is long, so only the revision is decoded.
      const { bytes } = this.#slabOf(prev);
      const reader = new ByteReader(bytes, this.#cell(prev, START) + 1);
      reader.skipBytes(bytes.length);
      if (reader.varint() <= revision) return this.at(prev);
    }
    return undefined;
  }

  /** Compares the key of a row with `key`, as strings compare. Negative: the row's comes first. */
  compareKey(row: number, key: string): number {
    const { bytes } = this.#slabOf(row);
    const reader = new ByteReader(bytes, this.#cell(row, START) + 1);
    const length = reader.varint();
    const at = reader.offset;
    const common = Math.min(length, key.length);
    for (let offset = 0; offset < common; offset++) {
      const difference = (bytes[at + offset] as number) - key.charCodeAt(offset);
      if (difference !== 0) return difference;
    }
    return length - key.length;
  }

  /** Whether the key of a row comes before that of a version. */
  isKeyBelow(row: number, { valueSource, keyStart, keyLength }: Version): boolean {
    const { bytes } = this.#slabOf(row);
    const reader = new ByteReader(bytes, this.#cell(row, START) + 1);
    const length = reader.varint();
    for (let at = 0; at < length && at < keyLength; at++) {
      const difference = (bytes[reader.offset + at] as number) - (valueSource[keyStart + at] as number);
      if (difference !== 0) return difference < 0;
    }
    return length < keyLength;
  }

  /** See `RowOrder.fourBytes`. */
  fourKeyBytes(row: number, start: number): number {
    const { bytes } = this.#slabOf(row);
    const reader = new ByteReader(bytes, this.#cell(row, START) + 1);
    const length = reader.varint();
    let four = 0;
    for (let at = start; at < start + 4; at++)
      four = (four << 8) | (at < length ? (bytes[reader.offset + at] as number) : 0);
    return four ^ (1 << 31);
  }

  /** Adds a version after the one in row `prev`, by copying its record. */
  copy({ valueSource, recordStart, valueStart, valueLength }: Version, prev: number = NO_ROW): Version {
    const row = this.#takeRow();
    const length = valueStart + valueLength - recordStart;
    this.#cells[row * COLUMNS + PREV] = prev;
    this.#cells[row * COLUMNS + SIZE] = 2 * length;
    const { bytes } = this.#place(row);
    copyRange(valueSource, recordStart, length, bytes, this.#cell(row, START));
    return this.at(row);
  }

  /** Adds a version after the one in row `prev`. Its value is `length` bytes of `source` from `start` on. */
  add(key: string, fields: VersionFields, prev: number, source: Uint8Array, start: number, length: number): Version {
    const row = this.#takeRow();
    this.#cells[row * COLUMNS + PREV] = prev;
    this.#write(row, key, fields, source, start, length);
    this.#slabs.freeSparse();
    return this.at(row);
  }

  /** The history holds the row too, so it takes two releases to free it. */
  share(row: number): void {
    this.#cells[row * COLUMNS + SIZE] = this.#cell(row, SIZE) | 1;
  }

  isShared(row: number): boolean {
    return (this.#cell(row, SIZE) & 1) === 1;
  }

  release(row: number): void {
    if (this.isShared(row)) {
      this.#cells[row * COLUMNS + SIZE] = this.#cell(row, SIZE) - 1;
      return;
    }
    this.#slabs.release(this.#slabOf(row), this.#lengthOf(row));
    this.#cells[row * COLUMNS + SLAB] = NO_SLAB;
    this.#cells[row * COLUMNS + PREV] = this.#firstFree;
    this.#firstFree = row;
    this.#size--;
  }

  /** Call it after a batch of releases. Neighbours are often released together, and then need not be moved. */
  freeSparseSlabs(): void {
    this.#slabs.freeSparse();
  }

  /** Ends a chain at this row. */
  cut(row: number): void {
    this.#cells[row * COLUMNS + PREV] = NO_ROW;
  }

  /** Turns a version into a delete, which frees its value, and releases one of its two holds. */
  erase({ row, key, mod }: Version): Version {
    this.#slabs.release(this.#slabOf(row), this.#lengthOf(row));
    this.#write(row, key, deletedAt(mod), EMPTY, 0, 0);
    return this.at(row);
  }

  #cell(row: number, column: number): number {
    return this.#cells[row * COLUMNS + column] as number;
  }

  #slabOf(row: number): Slab {
    return this.#slabs.at(this.#cell(row, SLAB));
  }

  #lengthOf(row: number): number {
    return this.#cell(row, SIZE) >> 1;
  }

  #takeRow(): number {
    this.#size++;
    const free = this.#firstFree;
    if (free !== NO_ROW) {
      this.#firstFree = this.#cell(free, PREV);
      return free;
    }
    if (this.#end * COLUMNS === this.#cells.length) {
      const cells = new Int32Array(2 * this.#cells.length);
      cells.set(this.#cells);
      this.#cells = cells;
    }
    return this.#end++;
  }

  #write(row: number, key: string, fields: VersionFields, source: Uint8Array, start: number, length: number): void {
    head.reset();
    writeRecordHead(head, fields.version === 0 ? RECORD_DELETE : RECORD_PUT, key, fields, length);
    this.#cells[row * COLUMNS + SIZE] = 2 * (head.length + length);
    const { bytes } = this.#place(row);
    const at = this.#cell(row, START);
    bytes.set(head.view(), at);
    copyRange(source, start, length, bytes, at + head.length);
  }

  /** Finds a new place for the record of a row. */
  #place(row: number): Slab {
    const length = this.#lengthOf(row);
    const slab = this.#slabs.slabFor(length);
    this.#cells[row * COLUMNS + SLAB] = slab.id;
    this.#cells[row * COLUMNS + START] = slab.reserve(row, length);
    return slab;
  }

  #evacuate(slab: Slab): void {
    for (const row of slab.rows()) {
      if (this.#cell(row, SLAB) !== slab.id) continue;
      const from = this.#cell(row, START);
      const { bytes } = this.#place(row);
      copyRange(slab.bytes, from, this.#lengthOf(row), bytes, this.#cell(row, START));
    }
  }
}
