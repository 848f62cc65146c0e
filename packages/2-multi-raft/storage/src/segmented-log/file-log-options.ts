import type { Runtime } from '@flotilla/runtime';
import { type Files, SECTOR_BYTES } from '../files.js';
import { invalid } from '../storage-errors.js';

const SEGMENT_BYTES_DEFAULT = 16 * 1024 * 1024;
const SEGMENT_BYTES_MIN = 8 * SECTOR_BYTES;

/** Options for `FileLogEngine.open`. */
export interface FileLogEngineOptions {
  readonly files: Files;
  /** The log's own folder, created if missing, and locked. */
  readonly folder: string;
  /** Creates the id of a new log. */
  readonly runtime?: Pick<Runtime, 'randomBytes'>;
  /**
   * Size of a segment file: a multiple of 512, at least 4096 (default 16 MiB). A larger batch gets a larger segment.
   */
  readonly segmentBytes?: number | undefined;
  /** The id of the log that must exist here. A missing log or a different one is StorageCorrupt. */
  readonly logId?: string;
  /** Called with the log's id before `recover` resolves, unless `logId` was given. Must record the id durably. */
  readonly onLogId?: (logId: string) => Promise<void>;
}

/** @throws InvalidArgument */
export function segmentBytesOf(options: FileLogEngineOptions): number {
  const segmentBytes = options.segmentBytes ?? SEGMENT_BYTES_DEFAULT;
  if (!Number.isSafeInteger(segmentBytes) || segmentBytes < SEGMENT_BYTES_MIN || segmentBytes % SECTOR_BYTES !== 0) {
    throw invalid(
      'segmentBytes',
      `must be a multiple of ${SECTOR_BYTES} and ≥ ${SEGMENT_BYTES_MIN}, got ${segmentBytes}`,
    );
  }
  return segmentBytes;
}
