// The table `sqlite_schema` begins on page 1 (sqlite.org/fileformat2.html, section 2.6).
import { PAGE_BYTES } from '@flotilla/tenants/internal';
import { chainsIn } from './overflow-chains.js';
import { FILE_HEADER_BYTES, headerBytesOf, KINDS } from './tree-pages.js';

/** The pages from which SQLite reads the schema. @param file One that SQLite has read the schema of */
export function schemaPagesOf(file: Uint8Array): number[] {
  const viewOf = (page: number): DataView =>
    new DataView(file.buffer, file.byteOffset + (page - 1) * PAGE_BYTES, PAGE_BYTES);
  const [tree, overflow] = [new Set([1]), new Set<number>()];
  for (const page of tree) {
    const [view, start] = [viewOf(page), page === 1 ? FILE_HEADER_BYTES : 0];
    if (view.getUint8(start) === KINDS.interiorTable) {
      const pointers = start + headerBytesOf(KINDS.interiorTable);
      for (let cell = 0; cell < view.getUint16(start + 3); cell++)
        tree.add(view.getUint32(view.getUint16(pointers + 2 * cell)));
      tree.add(view.getUint32(start + 8));
    }
    for (const { firstPage } of chainsIn(view, page, PAGE_BYTES))
      for (let next = firstPage; next !== 0 && !overflow.has(next); next = viewOf(next).getUint32(0))
        overflow.add(next);
  }
  return [...tree, ...overflow];
}
