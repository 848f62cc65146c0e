// A row that is too large for its page goes on in a chain of pages (sqlite.org/fileformat2.html, sections 1.6 and 1.7).
import { FILE_HEADER_BYTES, headerBytesOf, KINDS, localBytesOf, POINTER_BYTES, varintAt } from './tree-pages.js';

export interface OverflowChain {
  readonly firstPage: number;
  /** Of the row, in all pages of the chain. */
  readonly bytes: number;
}

/** The chains that begin in a page which is in use. @param usable The size of a page without its reserved end */
export function chainsIn(view: DataView, page: number, usable: number): OverflowChain[] {
  const start = page === 1 ? FILE_HEADER_BYTES : 0;
  const kind = view.getUint8(start);
  if (kind !== KINDS.interiorIndex && kind !== KINDS.leafIndex && kind !== KINDS.leafTable) return [];
  const childBytes = kind === KINDS.interiorIndex ? POINTER_BYTES : 0;
  const chains: OverflowChain[] = [];
  for (let cell = 0; cell < view.getUint16(start + 3); cell++) {
    const { value: size, end } = varintAt(view, view.getUint16(start + headerBytesOf(kind) + 2 * cell) + childBytes);
    const local = localBytesOf(size, kind, usable);
    if (local === size) continue;
    const contentAt = kind === KINDS.leafTable ? varintAt(view, end).end : end;
    chains.push({ firstPage: view.getUint32(contentAt + local), bytes: size - local });
  }
  return chains;
}
