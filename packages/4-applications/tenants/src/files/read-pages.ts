import { isFlotillaError } from '@flotilla/errors';
import { type DiskFile, readOrZeros } from '@flotilla/storage/internal';
import { PAGE_BYTES } from '../format/page-sums.js';

/**
 * Fills `target` from a page on. What a bad sector has lost reads as zeros, so that the checksums find it, and the file
 * is mended like any that is damaged.
 */
export function readPages(file: DiskFile | undefined, page: number, target: Uint8Array): Uint8Array {
  try {
    return readOrZeros(file, (page - 1) * PAGE_BYTES, target);
  } catch (error) {
    if (isFlotillaError(error, 'StorageFailed') && (error.cause as { code?: unknown } | undefined)?.code === 'EIO')
      return target.fill(0);
    throw error;
  }
}
