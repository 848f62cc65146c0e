// Does what VACUUM INTO does. That statement attaches a file, which Deno allows only with all permissions.
//
// It copies the entries of each b-tree into a new one, byte for byte. So rowids, collations, the encoding and the
// tables behind a virtual table stay as they are, and no SQL runs (sqlite.org/fileformat2.html).
import { concat } from '@flotilla/bytes';
import { type DiskFile, readOrZeros } from '@flotilla/storage/internal';
import { PAGE_BYTES } from '@flotilla/tenants/internal';
import { FILE_HEADER_BYTES, varintAt } from './tree-pages.js';
import { type SourcePages, type TreeEntry, TreeReader } from './tree-reader.js';
import { TargetPages, TreeWriter } from './tree-writer.js';

/** Places in the header of a file (section 1.3). */
const AT = {
  pageSize: 16,
  journalMode: 18,
  reservedBytes: 20,
  changeCounter: 24,
  pages: 28,
  freeList: 32,
  schemaCookie: 40,
  autoVacuum: 52,
  incrementalVacuum: 64,
  validFor: 92,
};
const WAL_MODE = 0x0202;
/** The fourth column of `sqlite_schema`. */
const ROOT_COLUMN = 3;
/** The sizes of the serial types below 12, by their numbers (section 2.1). Types 8 and 9 are the numbers 0 and 1. */
const SERIAL_BYTES = [0, 1, 2, 3, 4, 6, 8, 8, 0, 0];
const INT32_TYPE = 4;

/** What a file must satisfy while it is read. */
export interface SourceChecks {
  /** Sees each page that is read, and may throw. */
  readonly checkPage?: (page: number, bytes: Uint8Array) => void;
  readonly damaged: (reason: string) => Error;
}

/**
 * Writes a database anew, as a tenant must be: in WAL mode, with pages of the usual size, and with neither free pages
 * nor auto_vacuum. Returns its number of pages.
 *
 * @throws what `checks` throw or return; {FlotillaError} StorageFull, StorageFailed
 */
export function rebuildFile(source: DiskFile, file: DiskFile, checks: SourceChecks): number {
  const header = readOrZeros(source, 0, new Uint8Array(FILE_HEADER_BYTES));
  const [reader, target] = [new TreeReader(pagesOf(source, header, checks)), new TargetPages(file)];
  const copyTree = (root: number): number => {
    const tree = new TreeWriter(target, reader.isTable(root));
    reader.walk(root, (entry) => tree.add(entry));
    return tree.end();
  };
  const schema = new TreeWriter(target, true);
  reader.walk(1, (row) => schema.add(withNewRoot(row, copyTree)));
  const first = schema.endInFirstPage();
  first.set(header);
  const view = new DataView(first.buffer);
  view.setUint16(AT.pageSize, PAGE_BYTES);
  view.setUint16(AT.journalMode, WAL_MODE);
  view.setUint8(AT.reservedBytes, 0);
  view.setUint32(AT.pages, target.pages);
  view.setUint32(AT.validFor, view.getUint32(AT.changeCounter));
  view.setUint32(AT.schemaCookie, view.getUint32(AT.schemaCookie) + 1);
  for (const at of [AT.freeList, AT.freeList + 4, AT.autoVacuum, AT.incrementalVacuum]) view.setUint32(at, 0);
  target.write(1, first);
  return target.pages;
}

function pagesOf(source: DiskFile, header: Uint8Array, { checkPage, damaged }: SourceChecks): SourcePages {
  const stated = new DataView(header.buffer).getUint16(AT.pageSize);
  const pageBytes = stated === 1 ? 65_536 : stated;
  return {
    pages: Math.floor(source.size / pageBytes),
    usable: pageBytes - (header[AT.reservedBytes] as number),
    read(page) {
      const bytes = readOrZeros(source, (page - 1) * pageBytes, new Uint8Array(pageBytes));
      checkPage?.(page, bytes);
      return bytes;
    },
    damaged,
  };
}

/** Copies the tree that a row of the schema names. Views, triggers and virtual tables have none. */
function withNewRoot(row: TreeEntry, copyTree: (root: number) => number): TreeEntry {
  const { payload } = row;
  const view = new DataView(payload.buffer, payload.byteOffset, payload.length);
  let { value: valueAt, end: typeAt } = varintAt(view, 0);
  for (let column = 0; column < ROOT_COLUMN; column++) {
    const { value: type, end } = varintAt(view, typeAt);
    valueAt += SERIAL_BYTES[type] ?? Math.floor((type - 12) / 2);
    typeAt = end;
  }
  const valueEnd = valueAt + (SERIAL_BYTES[view.getUint8(typeAt)] ?? 0);
  const root = payload.subarray(valueAt, valueEnd).reduce((sum, byte) => 256 * sum + byte, 0);
  if (root === 0) return row;
  const changed = concat([payload.subarray(0, valueAt), new Uint8Array(4), payload.subarray(valueEnd)]);
  changed[typeAt] = INT32_TYPE;
  new DataView(changed.buffer, changed.byteOffset).setUint32(valueAt, copyTree(root));
  return { size: varintOf(changed.length), rowid: row.rowid, payload: changed };
}

function varintOf(size: number): Uint8Array {
  const bytes = [size & 127];
  for (let rest = size >>> 7; rest > 0; rest >>>= 7) bytes.unshift(128 | (rest & 127));
  return Uint8Array.from(bytes);
}
