// When SQLite rolls back a statement or a savepoint, it does not restore the free pages that it had reused. They are
// free again, and keep copies of rows. So does the end of such a page if the rest of a later row fills only its start.
// The layout is in sqlite.org/fileformat2.html, section 1.5.
import { crc32c } from '@flotilla/bytes';
import { type ChangedFile, PAGE_BYTES } from '@flotilla/tenants/internal';
import { chainsIn, type OverflowChain } from './overflow-chains.js';
import { POINTER_BYTES } from './tree-pages.js';

const [RESERVED_BYTES_AT, FIRST_TRUNK_AT, FREE_PAGES_AT] = [20, 32, 36];
const [NEXT_TRUNK_AT, LEAF_COUNT_AT, LEAVES_AT] = [0, 4, 8];

/** A page, and how many bytes at its start SQLite may read. */
type UsedStart = readonly [page: number, bytes: number];
/** The view is valid until the next call. */
type ReadPage = (page: number) => DataView;

/**
 * Where the bytes begin that may be left of undone rows, by the place of their page in `written`.
 *
 * @throws {FlotillaError} StorageCorrupt
 */
export function remainsAmong(file: ChangedFile): ReadonlyMap<number, number> {
  const read = readerOf(file);
  const remains = new Map<number, number>();
  const note = (starts: Iterable<UsedStart>): void => {
    for (const [page, bytes] of starts) {
      const at = placeIn(file.written, page);
      if (at !== undefined) remains.set(at, bytes);
    }
  };
  // First, because a free page may look like one of a table.
  note(freePages(read));
  const usable = PAGE_BYTES - read(1).getUint8(RESERVED_BYTES_AT);
  for (let at = 0; at < file.written.length; at++) {
    const page = file.written[at] as number;
    if (!remains.has(at)) note(chainsIn(read(page), page, usable).flatMap((chain) => endOf(chain, usable, file, read)));
  }
  return remains;
}

function readerOf(file: ChangedFile): ReadPage {
  const bytes = new Uint8Array(PAGE_BYTES);
  const view = new DataView(bytes.buffer);
  return (page) => {
    const at = placeIn(file.written, page);
    if (at !== undefined) file.readWritten(at, bytes);
    else file.readOld(page, bytes);
    // A damaged list could name a page that is in use.
    if (at === undefined && crc32c(bytes) !== file.checksumOf(page)) throw file.damaged(page);
    return view;
  };
}

function* freePages(read: ReadPage): Generator<UsedStart, void, undefined> {
  let view = read(1);
  let left = view.getUint32(FREE_PAGES_AT);
  for (let trunk = view.getUint32(FIRST_TRUNK_AT); trunk !== 0 && left > 0; trunk = view.getUint32(NEXT_TRUNK_AT)) {
    view = read(trunk);
    const count = view.getUint32(LEAF_COUNT_AT);
    yield [trunk, LEAVES_AT + POINTER_BYTES * count];
    for (let leaf = 0; leaf < count; leaf++) yield [view.getUint32(LEAVES_AT + POINTER_BYTES * leaf), 0];
    left -= 1 + count;
  }
}

/** The last page of a chain, if the chain is new. All its pages are written then. */
function endOf({ firstPage, bytes }: OverflowChain, usable: number, file: ChangedFile, read: ReadPage): UsedStart[] {
  const space = usable - POINTER_BYTES;
  for (let [page, left] = [firstPage, bytes]; placeIn(file.written, page) !== undefined; left -= space) {
    const next = read(page).getUint32(0);
    if (left <= space) return left < space && next === 0 ? [[page, POINTER_BYTES + left]] : [];
    page = next;
  }
  return [];
}

function placeIn(ascending: ArrayLike<number>, page: number): number | undefined {
  let [low, high] = [0, ascending.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((ascending[middle] as number) < page) low = middle + 1;
    else high = middle;
  }
  return ascending[low] === page ? low : undefined;
}
