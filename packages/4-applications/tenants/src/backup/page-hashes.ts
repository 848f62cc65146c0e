import { concat } from '@flotilla/bytes';
import { malformedFrame } from '@flotilla/errors/internal';
import { HASH_BYTES, HASHED_PAGES_MAX } from '../format/kept-pages.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import { STEP_PAGES } from '../healing/file-reading.js';

export type Sha256 = (bytes: Uint8Array) => Uint8Array;

/**
 * The hash of each chunk of some pages, which are read in small steps.
 *
 * @param read Gets how many pages were read before. If it resolves to no pages, that is the result
 */
export async function hashesOfPages(
  { count, chunkPages }: { readonly count: number; readonly chunkPages: number },
  sha256: Sha256,
  read: (done: number, count: number) => Promise<Uint8Array | undefined>,
): Promise<Uint8Array | undefined> {
  if (count > HASHED_PAGES_MAX || STEP_PAGES % chunkPages !== 0)
    throw malformedFrame(`a backup asks for hashes of ${count} pages in chunks of ${chunkPages}`);
  const hashes: Uint8Array[] = [];
  for (let done = 0; done < count; done += STEP_PAGES) {
    const bytes = await read(done, Math.min(STEP_PAGES, count - done));
    if (bytes === undefined || bytes.length === 0) return bytes;
    for (let at = 0; at < bytes.length; at += chunkPages * PAGE_BYTES)
      hashes.push(sha256(bytes.subarray(at, at + chunkPages * PAGE_BYTES)).subarray(0, HASH_BYTES));
  }
  return concat(hashes);
}
