import { concat } from '@flotilla/bytes';
import type { DiskFile } from '@flotilla/storage/internal';
import { PAGE_BYTES } from '@flotilla/tenants/internal';
import { FILE_HEADER_BYTES, headerBytesOf, isInterior, KINDS, localBytesOf, POINTER_BYTES } from './tree-pages.js';
import type { TreeEntry } from './tree-reader.js';

/** SQLite keeps its file locks in the page at 1 GiB, and stores nothing there (section 1.4 of its file format). */
const LOCK_PAGE = 2 ** 30 / PAGE_BYTES + 1;
/** A cell takes at least as much as the header of the free block that it may become. */
const CELL_BYTES_MIN = 4;

/** A new database file, which grows page by page. Page 1 is written last. */
export class TargetPages {
  pages: number = 1;
  readonly #file: DiskFile;

  constructor(file: DiskFile) {
    this.#file = file;
  }

  /** The number that the next page will get. */
  get next(): number {
    return this.pages + (this.pages + 1 === LOCK_PAGE ? 2 : 1);
  }

  reserve(): number {
    return (this.pages = this.next);
  }

  write(page: number, bytes: Uint8Array): number {
    this.#file.write((page - 1) * PAGE_BYTES, bytes);
    return page;
  }
}

/** The page that is being filled on one level of a tree. */
interface OpenPage {
  readonly kind: number;
  cells: Uint8Array[];
  usedBytes: number;
}

/** Builds a b-tree with full pages, from the leaves up. It holds one page of each level in memory. */
export class TreeWriter {
  readonly #target: TargetPages;
  readonly #isTable: boolean;
  /** The leaf comes first. */
  readonly #levels: OpenPage[];
  #lastRowid: Uint8Array = new Uint8Array(0);

  constructor(target: TargetPages, isTable: boolean) {
    this.#target = target;
    this.#isTable = isTable;
    this.#levels = [{ kind: isTable ? KINDS.leafTable : KINDS.leafIndex, cells: [], usedBytes: 0 }];
  }

  /** Entries must come in the order of the tree. */
  add({ size, rowid, payload }: TreeEntry): void {
    const local = localBytesOf(payload.length, (this.#levels[0] as OpenPage).kind, PAGE_BYTES);
    const overflow = local < payload.length ? [pointerTo(this.#writeChain(payload.subarray(local)))] : [];
    this.#addCell(0, concat([size, rowid, payload.subarray(0, local), ...overflow]));
    this.#lastRowid = rowid;
  }

  /** Returns the root page. */
  end(): number {
    this.#splitOverfull();
    return this.#writeLevels(this.#levels);
  }

  /** For the tree of the schema, whose root is page 1. Returns that page, without the header of the file. */
  endInFirstPage(): Uint8Array {
    this.#splitOverfull();
    const root = this.#levels.at(-1) as OpenPage;
    if (!isOverfull(root, FILE_HEADER_BYTES))
      return pageOf(root, this.#writeLevels(this.#levels.slice(0, -1)), FILE_HEADER_BYTES);
    // Only page 1 may be an interior page without a cell.
    return pageOf({ kind: KINDS.interiorTable, cells: [], usedBytes: 0 }, this.end(), FILE_HEADER_BYTES);
  }

  /** Returns the page of the last one. */
  #writeLevels(levels: readonly OpenPage[]): number {
    return levels.reduce((child, open) => this.#write(open, child), 0);
  }

  /** The cell that does not fit any more moves up to the parent, but only once another follows it. */
  #addCell(level: number, cell: Uint8Array): void {
    const kind = this.#isTable ? KINDS.interiorTable : KINDS.interiorIndex;
    const open = (this.#levels[level] ??= { kind, cells: [], usedBytes: 0 });
    const bytes = 2 + Math.max(CELL_BYTES_MIN, cell.length);
    if (isOverfull(open, open.kind === KINDS.leafTable ? bytes : 0)) {
      this.#addCell(level + 1, this.#close(open));
      [open.cells, open.usedBytes] = [[], 0];
    }
    open.cells.push(cell);
    open.usedBytes += bytes;
  }

  /** No page may be empty, so the last cell of an overfull one begins the next, and the one before it moves up. */
  #splitOverfull(): void {
    for (const [level, open] of this.#levels.entries())
      if (isOverfull(open, 0)) this.#addCell(level, open.cells.pop() as Uint8Array);
  }

  /**
   * Writes a full page, and returns the cell for its parent. Except from the leaf of a table, its last key moves up.
   */
  #close(open: OpenPage): Uint8Array {
    if (open.kind === KINDS.leafTable) return concat([pointerTo(this.#write(open, 0)), this.#lastRowid]);
    const last = open.cells.pop() as Uint8Array;
    if (open.kind === KINDS.leafIndex) return concat([pointerTo(this.#write(open, 0)), last]);
    const child = new DataView(last.buffer, last.byteOffset).getUint32(0);
    return concat([pointerTo(this.#write(open, child)), last.subarray(POINTER_BYTES)]);
  }

  #write(open: OpenPage, lastChild: number): number {
    return this.#target.write(this.#target.reserve(), pageOf(open, lastChild, 0));
  }

  /** Returns the first page. */
  #writeChain(rest: Uint8Array): number {
    const [target, room] = [this.#target, PAGE_BYTES - POINTER_BYTES];
    const first = target.next;
    for (let at = 0; at < rest.length; at += room) {
      const [page, bytes] = [target.reserve(), new Uint8Array(PAGE_BYTES)];
      if (at + room < rest.length) bytes.set(pointerTo(target.next));
      bytes.set(rest.subarray(at, at + room), POINTER_BYTES);
      target.write(page, bytes);
    }
    return first;
  }
}

function isOverfull({ kind, usedBytes }: OpenPage, moreBytes: number): boolean {
  return headerBytesOf(kind) + usedBytes + moreBytes > PAGE_BYTES;
}

function pageOf({ kind, cells }: OpenPage, lastChild: number, start: number): Uint8Array {
  const bytes = new Uint8Array(PAGE_BYTES);
  const view = new DataView(bytes.buffer);
  let contentAt = PAGE_BYTES;
  for (const [at, cell] of cells.entries()) {
    contentAt -= Math.max(CELL_BYTES_MIN, cell.length);
    bytes.set(cell, contentAt);
    view.setUint16(start + headerBytesOf(kind) + 2 * at, contentAt);
  }
  view.setUint8(start, kind);
  view.setUint16(start + 3, cells.length);
  view.setUint16(start + 5, contentAt);
  if (isInterior(kind)) view.setUint32(start + 8, lastChild);
  return bytes;
}

function pointerTo(page: number): Uint8Array {
  return Uint8Array.of(page >>> 24, page >>> 16, page >>> 8, page);
}
