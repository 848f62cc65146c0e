// A row that is too large for its page goes on in a chain of pages (sqlite.org/fileformat2.html, sections 1.6 and 1.7).

const FILE_HEADER_BYTES = 100;
const [INTERIOR_INDEX, LEAF_INDEX, LEAF_TABLE] = [2, 10, 13];
/** The number of a page. Each page of a chain begins with that of the next one. */
export const POINTER_BYTES = 4;

export interface OverflowChain {
  readonly firstPage: number;
  /** Of the row, in all pages of the chain. */
  readonly bytes: number;
}

/** The chains that begin in a page which is in use. @param usable The size of a page without its reserved end */
export function chainsIn(view: DataView, page: number, usable: number): OverflowChain[] {
  const start = page === 1 ? FILE_HEADER_BYTES : 0;
  const kind = view.getUint8(start);
  if (kind !== INTERIOR_INDEX && kind !== LEAF_INDEX && kind !== LEAF_TABLE) return [];
  const childBytes = kind === INTERIOR_INDEX ? POINTER_BYTES : 0;
  const localMax = kind === LEAF_TABLE ? usable - 35 : Math.floor(((usable - 12) * 64) / 255) - 23;
  const localMin = Math.floor(((usable - 12) * 32) / 255) - 23;
  const chains: OverflowChain[] = [];
  for (let cell = 0; cell < view.getUint16(start + 3); cell++) {
    const { value: size, end } = varintAt(view, view.getUint16(start + 8 + childBytes + 2 * cell) + childBytes);
    if (size <= localMax) continue;
    const contentAt = kind === LEAF_TABLE ? varintAt(view, end).end : end;
    const surplus = localMin + ((size - localMin) % (usable - POINTER_BYTES));
    const local = surplus <= localMax ? surplus : localMin;
    chains.push({ firstPage: view.getUint32(contentAt + local), bytes: size - local });
  }
  return chains;
}

function varintAt(view: DataView, start: number): { readonly value: number; readonly end: number } {
  for (let [at, value] = [start, 0]; ; at++) {
    const byte = view.getUint8(at);
    if (at === start + 8) return { value: 256 * value + byte, end: at + 1 };
    value = 128 * value + (byte & 127);
    if (byte < 128) return { value, end: at + 1 };
  }
}
