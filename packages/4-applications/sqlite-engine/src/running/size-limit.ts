import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { diskSpaceNow } from '@flotilla/storage-node/internal';
import { noSpace, PAGE_BYTES, RESERVE_BYTES, type SizeLimit } from '@flotilla/tenants/internal';
import { resultCodeOf } from '../connection/node-sqlite.js';
import type { PlainConnection } from '../connection/plain-connection.js';

export const SQLITE_FULL = 13;

/** Whether a connection has failed at its `max_page_count`, or because the disk has no space for its WAL. */
export function isFull(failure: FlotillaError): boolean {
  return resultCodeOf(failure.cause) === SQLITE_FULL;
}

/** Whether a migration has failed in that way. */
export function isMigrationFull(error: unknown): boolean {
  return isFlotillaError(error, 'InvalidConfig') && isFlotillaError(error.cause) && isFull(error.cause);
}

/** SQLite gives one error for a full disk and for its own limits, and the last measurement may be a second old. */
export function isDiskFull(folder: string): boolean {
  return (diskSpaceNow(folder)?.freeBytes ?? Infinity) < RESERVE_BYTES;
}

/** The size at which SQLite itself ends a statement. Rebuilding a table needs space for a second one. */
export function hardPagesMax(pages: number, pagesMax: number): number {
  return Math.max(pages, pagesMax) + pagesMax + 256;
}

/** The pages that a database uses, or 0 if it is within its limit with the free ones too. */
export function pagesNearLimit(connection: PlainConnection, limit: SizeLimit): number {
  const pages = Number(connection.own<{ page_count: bigint }>('PRAGMA page_count')[0]?.page_count);
  if (pages <= limit.pages) return 0;
  return pages - Number(connection.own<{ freelist_count: bigint }>('PRAGMA freelist_count')[0]?.freelist_count);
}

export function aboveLimit(pages: number, limit: SizeLimit): FlotillaError {
  return noSpace(limit.quota, pages * PAGE_BYTES, limit.pages * PAGE_BYTES);
}
