// When SQLite moves rows between pages, it leaves copies in the space that a page no longer uses, also with
// secure_delete. They would outlast the rows. The layout is in sqlite.org/fileformat2.html, section 1.6.
import { invariant } from '@flotilla/errors';
import { FILE_HEADER_BYTES } from './tree-pages.js';

/** These four bytes of the file's header are zero unless it has auto_vacuum. */
const AUTO_VACUUM_AT = 52;
/**
 * By the first byte of a page of a b-tree. Other pages begin with zeros or with a page's number, whose first byte is
 * below 2 in a file of less than 128 GiB.
 */
const HEADER_BYTES: Readonly<Record<number, number>> = { 2: 12, 5: 12, 10: 8, 13: 8 };
const FREE_BLOCK_HEADER_BYTES = 4;

/** Zeroes the unused space of a page. Call it for page 1 first, if that has changed. */
export function clearUnusedSpace(bytes: Uint8Array, page: number): void {
  const u16 = (at: number): number => 256 * (bytes[at] ?? 0) + (bytes[at + 1] ?? 0);
  invariant(
    page > 1 || u16(AUTO_VACUUM_AT) + u16(AUTO_VACUUM_AT + 2) === 0,
    'a tenant has no pointer maps, which look like pages of a b-tree',
  );
  const start = page === 1 ? FILE_HEADER_BYTES : 0;
  const headerBytes = HEADER_BYTES[bytes[start] as number];
  if (headerBytes === undefined) return;
  const [firstFree, cells, content] = [u16(start + 1), u16(start + 3), u16(start + 5)];
  bytes.fill(0, start + headerBytes + 2 * cells, content);
  for (let [last, block] = [0, firstFree]; block > last; [last, block] = [block, u16(block)])
    bytes.fill(0, block + FREE_BLOCK_HEADER_BYTES, block + u16(block + 2));
}
