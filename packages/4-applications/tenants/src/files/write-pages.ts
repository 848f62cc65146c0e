import { crc32c } from '@flotilla/bytes';
import { invariant } from '@flotilla/errors';
import type { TenantDisk } from '@flotilla/storage/internal';
import { changedPagesOf } from '../format/page-changes.js';
import { CHECKSUM_BYTES, PAGE_BYTES, SMALL_PAGES_MAX } from '../format/page-sums.js';
import { readPages } from './read-pages.js';
import type { TenantPaths } from './tenant-paths.js';

/** Changes of pages, for a file that keeps some of its pages and gets a size. */
export interface PageWrite {
  readonly keptPages: number;
  readonly pages: number;
  /** Valid only during the write, since the next write reuses the buffer. To keep the changes, copy them. */
  readonly changes: Uint8Array;
}

/** So many adjacent pages share one write. */
const RUN_PAGES_MAX = 64;
const RUN = new Uint8Array(RUN_PAGES_MAX * PAGE_BYTES);
const CHECKSUMS = new DataView(new ArrayBuffer(RUN_PAGES_MAX * CHECKSUM_BYTES));
const CHECKSUMS_AS_BYTES = new Uint8Array(CHECKSUMS.buffer);

/**
 * Writes changes into a tenant's files, without a sync. They may hold any mixture of later changes: once those are
 * repeated too, they are right. Until then, `checked` may hear that a page is not.
 */
export function writePages(
  disk: TenantDisk,
  paths: TenantPaths,
  { keptPages, pages, changes }: PageWrite,
  checked: (page: number, isRight: boolean) => void,
): void {
  using file = disk.create(paths.file);
  using checksums = pages > SMALL_PAGES_MAX ? disk.create(paths.checksums) : undefined;
  if (pages !== keptPages) {
    file.resize(pages * PAGE_BYTES);
    if (checksums !== undefined) checksums.resize(pages * CHECKSUM_BYTES);
    else if (keptPages === 0 || keptPages > SMALL_PAGES_MAX) disk.remove(paths.checksums);
  }
  let [first, count] = [0, 0];
  const flush = (): void => {
    if (count === 0) return;
    file.write((first - 1) * PAGE_BYTES, RUN.subarray(0, count * PAGE_BYTES));
    checksums?.write((first - 1) * CHECKSUM_BYTES, CHECKSUMS_AS_BYTES.subarray(0, count * CHECKSUM_BYTES));
    count = 0;
  };
  for (const { page, checksum, patch } of changedPagesOf(changes)) {
    invariant(page <= pages, 'a change writes no page beyond the size that it gives its file');
    if (count === RUN_PAGES_MAX || page !== first + count) flush();
    if (count === 0) first = page;
    const bytes = RUN.subarray(count * PAGE_BYTES, (count + 1) * PAGE_BYTES);
    patch(readPages(page > keptPages ? undefined : file, page, bytes));
    checked(page, crc32c(bytes) === checksum);
    CHECKSUMS.setUint32(count++ * CHECKSUM_BYTES, checksum, true);
  }
  flush();
}
