// The record of a tenant has a sum over the checksums of its pages. So any copy can be checked by itself, and a change
// needs only the checksums of the pages that it touches.

export const PAGE_BYTES = 4_096;
/**
 * A leader checks a file of up to this many pages whole, when it opens it. A larger one has the checksums of its pages
 * in a second file, with 4 bytes for each.
 */
export const SMALL_PAGES_MAX = 128;
export const CHECKSUM_BYTES = 4;

/** What a page adds to the sum, modulo 2^32. The mixing is the finaliser of MurmurHash3. @param page From 1 */
export function termOfSum(page: number, checksum: number): number {
  let mixed = checksum ^ Math.imul(page, 0x9e3779b1);
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}

/** The checksums of a file's pages, as its second file stores them. */
export class PageChecksums {
  #view: DataView<ArrayBuffer> = new DataView(new ArrayBuffer(SMALL_PAGES_MAX * CHECKSUM_BYTES));

  /** 0 for a page that was never set. */
  get(page: number): number {
    return page * CHECKSUM_BYTES > this.#view.byteLength ? 0 : this.#view.getUint32((page - 1) * CHECKSUM_BYTES, true);
  }

  set(page: number, checksum: number): void {
    this.#reserve(page);
    this.#view.setUint32((page - 1) * CHECKSUM_BYTES, checksum, true);
  }

  /** Of a file with that many pages. */
  sum(pages: number): number {
    let sum = 0;
    for (let page = 1; page <= pages; page++) sum = (sum + termOfSum(page, this.get(page))) >>> 0;
    return sum;
  }

  /** A view, which `set` changes. */
  bytes(pages: number): Uint8Array {
    this.#reserve(pages);
    return new Uint8Array(this.#view.buffer, 0, pages * CHECKSUM_BYTES);
  }

  #reserve(pages: number): void {
    const { buffer } = this.#view;
    if (pages * CHECKSUM_BYTES <= buffer.byteLength) return;
    const larger = new Uint8Array(Math.max(pages * CHECKSUM_BYTES, 2 * buffer.byteLength));
    larger.set(new Uint8Array(buffer));
    this.#view = new DataView(larger.buffer);
  }
}
