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
  readonly changes: Uint8Array;
}

const PAGE = new Uint8Array(PAGE_BYTES);
const CHECKSUM = new DataView(new ArrayBuffer(CHECKSUM_BYTES));
const CHECKSUM_AS_BYTES = new Uint8Array(CHECKSUM.buffer);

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
  for (const { page, checksum, patch } of changedPagesOf(changes)) {
    invariant(page <= pages, 'a change writes no page beyond the size that it gives its file');
    const position = (page - 1) * PAGE_BYTES;
    patch(readPages(page > keptPages ? undefined : file, page, PAGE));
    checked(page, crc32c(PAGE) === checksum);
    file.write(position, PAGE);
    CHECKSUM.setUint32(0, checksum, true);
    checksums?.write((page - 1) * CHECKSUM_BYTES, CHECKSUM_AS_BYTES);
  }
}
