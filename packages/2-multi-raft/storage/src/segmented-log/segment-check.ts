import { isFlotillaError } from '@flotilla/errors';
import { type FileHandle, readInto, SECTOR_BYTES } from '../files.js';
import { corrupt } from '../storage-errors.js';
import { scanLogSegment } from './log-scan.js';
import type { OpenLog } from './open-log.js';
import { readCompacted } from './recovery.js';
import { isZero } from './sectors.js';
import { decodeSegmentHeader } from './segment-header.js';
import { SegmentReader } from './segment-reader.js';
import type { Segment } from './segment.js';

/** The empty end of a segment is read in pieces of this size. */
const PIECE_BYTES = 256 * 1024;

/** What a check needs from a log that is in use. */
export interface CheckedLog {
  readonly log: OpenLog;
  /** Whether a batch is being written. */
  readonly isWriting: () => boolean;
  /** Called after each read with its size. The check goes on when it resolves. */
  readonly pace: (bytes: number) => Promise<void>;
}

/** All segments that a start would read, except one that is being prepared or is the target of a compaction. */
export function segmentsOf({ chain, supply }: OpenLog): Segment[] {
  return [...chain, ...supply.ready, ...supply.free];
}

/**
 * Rereads a segment, and resolves to the error with which a start would refuse it. Appends and compaction go on
 * meanwhile, so a segment that was freed or reused by then counts as whole.
 */
export async function damageOf(segment: Segment, checked: CheckedLog): Promise<Error | undefined> {
  const { chain, supply } = checked.log;
  const { header } = segment;
  const isFree = supply.free.includes(segment);
  try {
    await check(segment, isFree, checked);
    return undefined;
  } catch (error) {
    if (!isFlotillaError(error, 'StorageCorrupt') && !isFlotillaError(error, 'StorageFailed')) throw error;
    const alike = isFree ? supply.free : [...chain, ...supply.ready];
    return segment.header === header && alike.includes(segment) ? error : undefined;
  }
}

async function check(segment: Segment, isFree: boolean, checked: CheckedLog): Promise<void> {
  const { header, end, path, capacityBytes } = segment;
  const { chain } = checked.log;
  const sequenceBefore = chain[chain.indexOf(segment) - 1]?.lastSequence ?? 0;
  const handle = paced(segment.handle, checked.pace);
  decodeSegmentHeader(await new SegmentReader(handle, SECTOR_BYTES).fill(0, SECTOR_BYTES), path);
  if (isFree) return;
  const reader = new SegmentReader(handle, end);
  if (header.state === 'compacted') {
    await readCompacted(header, reader, () => undefined);
    return;
  }
  const scan = await scanLogSegment(reader, end, sequenceBefore, () => undefined);
  if (scan.end !== end || scan.repairedAt !== undefined) throw corrupt(path, scan.end, 'a batch is incomplete');
  const piece = new Uint8Array(PIECE_BYTES);
  for (let at = end; at < capacityBytes; at += PIECE_BYTES) {
    const bytes = piece.subarray(0, Math.min(PIECE_BYTES, capacityBytes - at));
    if ((await readInto(segment.handle, at, bytes)).length < bytes.length)
      throw corrupt(path, at, 'unexpected end of file');
    // The active segment may have grown during the read.
    const unused = Math.max(0, segment.end + segment.refusedBytes - at);
    const isMoving = segment === chain.at(-1) && checked.isWriting();
    if (!isMoving && !isZero(bytes, unused)) throw corrupt(path, at, 'unexpected data after the last batch');
    await checked.pace(bytes.length);
  }
}

function paced(handle: FileHandle, pace: CheckedLog['pace']): Pick<FileHandle, 'path' | 'readAt'> {
  return {
    path: handle.path,
    async readAt(position, target) {
      const length = await handle.readAt(position, target);
      await pace(length);
      return length;
    },
  };
}
