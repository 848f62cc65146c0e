// When SQLite rolls back a statement or a savepoint, it does not restore the free pages that it had reused. They are
// free again, and keep copies of rows. The layout is in sqlite.org/fileformat2.html, section 1.5.
import { crc32c } from '@flotilla/bytes';
import { type ChangedFile, PAGE_BYTES } from '@flotilla/tenants/internal';

const [FIRST_TRUNK_AT, FREE_PAGES_AT] = [32, 36];
const [NEXT_TRUNK_AT, LEAF_COUNT_AT, LEAVES_AT] = [0, 4, 8];

/** The places in `written` of the pages that are free. @throws {FlotillaError} StorageCorrupt */
export function freePagesAmong(file: ChangedFile): ReadonlySet<number> {
  const read = (page: number, target: Uint8Array): void => {
    const at = placeIn(file.written, page);
    if (at !== undefined) return file.readWritten(at, target);
    file.readOld(page, target);
    // A damaged list could name a page that is in use.
    if (crc32c(target) !== file.checksumOf(page)) throw file.damaged(page);
  };
  const places = new Set<number>();
  for (const page of freeLeaves(read)) {
    const at = placeIn(file.written, page);
    if (at !== undefined) places.add(at);
  }
  return places;
}

/** The free pages whose content SQLite never reads. */
function* freeLeaves(read: (page: number, target: Uint8Array) => void): Generator<number, void, undefined> {
  const bytes = new Uint8Array(PAGE_BYTES);
  const view = new DataView(bytes.buffer);
  read(1, bytes);
  let left = view.getUint32(FREE_PAGES_AT);
  for (let trunk = view.getUint32(FIRST_TRUNK_AT); trunk !== 0 && left > 0; trunk = view.getUint32(NEXT_TRUNK_AT)) {
    read(trunk, bytes);
    const count = view.getUint32(LEAF_COUNT_AT);
    for (let leaf = 0; leaf < count; leaf++) yield view.getUint32(LEAVES_AT + 4 * leaf);
    left -= 1 + count;
  }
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
