import {
  FILE_HEADER_BYTES,
  headerBytesOf,
  isInterior,
  KINDS,
  localBytesOf,
  POINTER_BYTES,
  varintAt,
} from './tree-pages.js';

/** A row of a table, or an entry of an index. */
export interface TreeEntry {
  /** The varint with the size of the payload, and that with the rowid, which is empty in an index. */
  readonly size: Uint8Array;
  readonly rowid: Uint8Array;
  readonly payload: Uint8Array;
}

/** A database file that does not change. */
export interface SourcePages {
  readonly pages: number;
  /** The size of a page without its reserved end. */
  readonly usable: number;
  /** Returns new bytes each time. */
  read(page: number): Uint8Array;
  damaged(reason: string): Error;
}

/** SQLite takes a deeper tree for damage too. */
const DEPTH_MAX = 20;

/** Reads the b-trees of a file, each once. */
export class TreeReader {
  readonly #source: SourcePages;
  /** A page belongs to one tree only. More reads than pages mean that the pointers of a damaged file form a circle. */
  #readsLeft: number;

  constructor(source: SourcePages) {
    this.#source = source;
    this.#readsLeft = source.pages;
  }

  /** Tables without rowids are stored as indexes. */
  isTable(root: number): boolean {
    const kind = this.#source.read(root)[root === 1 ? FILE_HEADER_BYTES : 0];
    return kind === KINDS.leafTable || kind === KINDS.interiorTable;
  }

  /** Visits the entries at and below a page, in their order. @throws what `damaged` returns */
  walk(page: number, visit: (entry: TreeEntry) => void, depth: number = 0): void {
    const bytes = this.#read(page);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const start = page === 1 ? FILE_HEADER_BYTES : 0;
    const kind = view.getUint8(start);
    if (!Object.values<number>(KINDS).includes(kind) || depth > DEPTH_MAX)
      throw this.#source.damaged(`page ${page} is not part of a b-tree`);
    for (let cell = 0; cell < view.getUint16(start + 3); cell++) {
      const at = view.getUint16(start + headerBytesOf(kind) + 2 * cell);
      if (isInterior(kind)) this.walk(view.getUint32(at), visit, depth + 1);
      if (kind !== KINDS.interiorTable)
        visit(this.#entryAt(bytes, view, isInterior(kind) ? at + POINTER_BYTES : at, kind));
    }
    if (isInterior(kind)) this.walk(view.getUint32(start + 8), visit, depth + 1);
  }

  #entryAt(bytes: Uint8Array, view: DataView, at: number, kind: number): TreeEntry {
    const { usable } = this.#source;
    const { value: length, end } = varintAt(view, at);
    const payloadAt = kind === KINDS.leafTable ? varintAt(view, end).end : end;
    const local = localBytesOf(length, kind, usable);
    let payload = bytes.subarray(payloadAt, payloadAt + local);
    if (local < length) {
      if (length - local > this.#readsLeft * usable) throw this.#source.damaged('a row is larger than the file');
      const whole = new Uint8Array(length);
      whole.set(payload);
      for (let done = local, next = view.getUint32(payloadAt + local); done < length; done += usable - POINTER_BYTES) {
        const page = this.#read(next);
        whole.set(page.subarray(POINTER_BYTES, Math.min(usable, POINTER_BYTES + length - done)), done);
        next = new DataView(page.buffer, page.byteOffset).getUint32(0);
      }
      payload = whole;
    }
    return { size: bytes.subarray(at, end), rowid: bytes.subarray(end, payloadAt), payload };
  }

  #read(page: number): Uint8Array {
    if (page < 1 || page > this.#source.pages || this.#readsLeft-- === 0)
      throw this.#source.damaged(`the pointer to page ${page} is wrong`);
    return this.#source.read(page);
  }
}
