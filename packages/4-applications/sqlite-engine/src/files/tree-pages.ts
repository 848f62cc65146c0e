// The pages and cells of SQLite's b-trees (sqlite.org/fileformat2.html, sections 1.6 and 1.7).

export const FILE_HEADER_BYTES = 100;
/** The first byte of a page. */
export const KINDS = { interiorIndex: 2, interiorTable: 5, leafIndex: 10, leafTable: 13 } as const;
/** The number of a page. Each page of an overflow chain begins with that of the next one. */
export const POINTER_BYTES = 4;

export function isInterior(kind: number): boolean {
  return kind === KINDS.interiorIndex || kind === KINDS.interiorTable;
}

export function headerBytesOf(kind: number): number {
  return isInterior(kind) ? 12 : 8;
}

/**
 * How much of a payload its cell holds. The rest goes on in a chain of overflow pages.
 *
 * @param usable The size of a page without its reserved end
 */
export function localBytesOf(size: number, kind: number, usable: number): number {
  const most = kind === KINDS.leafTable ? usable - 35 : Math.floor(((usable - 12) * 64) / 255) - 23;
  if (size <= most) return size;
  const least = Math.floor(((usable - 12) * 32) / 255) - 23;
  const surplus = least + ((size - least) % (usable - POINTER_BYTES));
  return surplus <= most ? surplus : least;
}

/** The value is exact only below 2^53, which any size is, but not any rowid. */
export function varintAt(view: DataView, start: number): { readonly value: number; readonly end: number } {
  for (let [at, value] = [start, 0]; ; at++) {
    const byte = view.getUint8(at);
    if (at === start + 8) return { value: 256 * value + byte, end: at + 1 };
    value = 128 * value + (byte & 127);
    if (byte < 128) return { value, end: at + 1 };
  }
}
