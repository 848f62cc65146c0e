import { SECTOR_BYTES } from '../files.js';
import { corrupt } from '../storage-errors.js';
import {
  type BatchHeader,
  headersChecksum,
  isBatchWhole,
  payloadOf,
  readBatchHeader,
  retag,
  tagOf,
} from './batch-frame.js';
import { firstZeroSector, isZero } from './sectors.js';
import type { SegmentReader } from './segment-reader.js';

/** The empty end of a segment is checked in steps of this size. */
const ZEROS_STEP_BYTES = 32 * SECTOR_BYTES;

/** Called for each valid batch in order. The payload is valid only during the call. */
export type BatchVisitor = (header: BatchHeader, payload: Uint8Array, position: number) => void;

/** The end of the batches in a segment. */
export interface ScanEnd {
  /** Position after the last valid batch. */
  readonly end: number;
  readonly lastSequence: number;
  readonly batches: number;
  /** Position after the last sector of a torn batch after `end`; undefined if everything after `end` is zero. */
  readonly tornTo: number | undefined;
  /**
   * Position of the last batch if one of its sectors, which contains only its tag, is zero on disk and was read as if
   * it were not.
   */
  readonly repairedAt: number | undefined;
  /** Whether the last batch is empty, which means that the log continues in the next segment. */
  readonly isClosed: boolean;
}

/**
 * Reads the batches of a log segment up to their end. Their sequences must continue from `lastSequence`.
 *
 * An invalid batch counts as torn only if one of its sectors is still all zero and nothing follows it. Everything else
 * is corruption. In an acknowledged batch, a sector that contains only its tag can become all zero by a single flipped
 * bit. If a missing tag is the only damage, the batch is valid.
 *
 * @throws StorageCorrupt
 */
export async function scanLogSegment(
  reader: SegmentReader,
  capacityBytes: number,
  lastSequence: number,
  visit: BatchVisitor,
): Promise<ScanEnd> {
  let position = SECTOR_BYTES;
  let sequence = lastSequence;
  let batches = 0;
  let tornLimit = capacityBytes;
  let repairedAt: number | undefined;
  let isClosed = false;
  while (position < capacityBytes) {
    const sector = reader.peek(position, SECTOR_BYTES) ?? (await reader.fill(position, SECTOR_BYTES));
    if (isZero(sector)) break;
    if (repairedAt !== undefined) throw corrupt(reader.path, repairedAt, `checksum mismatch in batch ${sequence}`);
    const header = headerAt(sector, reader.path, position, capacityBytes);
    if (header.sequence !== sequence + 1) {
      throw corrupt(reader.path, position, `expected batch ${sequence + 1}, got ${header.sequence}`);
    }
    const length = header.sectors * SECTOR_BYTES;
    let bytes = reader.peek(position, length) ?? (await reader.fill(position, length));
    if (!isBatchWhole(header, bytes)) {
      if (firstZeroSector(bytes) < 0)
        throw corrupt(reader.path, position, `checksum mismatch in batch ${sequence + 1}`);
      tornLimit = position + length;
      bytes = bytes.slice();
      retag(header, bytes);
      if (!isBatchWhole(header, bytes)) break;
      repairedAt = position;
    }
    visit(header, payloadOf(header, bytes), position);
    isClosed = header.payloadBytes === 0;
    sequence++;
    batches++;
    position += length;
  }
  const tornTo = await endOfTorn(reader, position, tornLimit, capacityBytes, sequence + 1);
  if (repairedAt !== undefined && tornTo !== undefined) {
    throw corrupt(reader.path, repairedAt, `checksum mismatch in batch ${sequence}`);
  }
  return { end: position, lastSequence: sequence, batches, tornTo, repairedAt, isClosed };
}

/**
 * Reads batches up to exactly `end`. All of them must be valid, with increasing sequences. `visit` returns whether to
 * continue.
 *
 * @throws StorageCorrupt
 */
export async function readBatches(
  reader: SegmentReader,
  end: number,
  visit: (header: BatchHeader, payload: Uint8Array, position: number) => boolean | Promise<boolean>,
): Promise<{ readonly lastSequence: number; readonly batches: number; readonly headersChecksum: number }> {
  let position = SECTOR_BYTES;
  let lastSequence = 0;
  let batches = 0;
  let checksum = 0;
  while (position < end) {
    const sector = reader.peek(position, SECTOR_BYTES) ?? (await reader.fill(position, SECTOR_BYTES));
    const header = headerAt(sector, reader.path, position, end);
    if (header.sequence <= lastSequence) {
      throw corrupt(reader.path, position, `batch ${header.sequence} follows batch ${lastSequence}`);
    }
    checksum = headersChecksum(sector, checksum);
    const length = header.sectors * SECTOR_BYTES;
    const bytes = reader.peek(position, length) ?? (await reader.fill(position, length));
    if (!isBatchWhole(header, bytes)) {
      throw corrupt(reader.path, position, `checksum mismatch in batch ${header.sequence}`);
    }
    const goesOn = visit(header, payloadOf(header, bytes), position);
    lastSequence = header.sequence;
    batches++;
    position += length;
    if (!(typeof goesOn === 'boolean' ? goesOn : await goesOn)) break;
  }
  return { lastSequence, batches, headersChecksum: checksum };
}

function headerAt(sector: Uint8Array, path: string, position: number, end: number): BatchHeader {
  const header = readBatchHeader(sector);
  if (header === undefined) throw corrupt(path, position, 'invalid batch header');
  if (position + header.sectors * SECTOR_BYTES > end) {
    throw corrupt(path, position, `batch ${header.sequence} with ${header.sectors} sectors exceeds the segment`);
  }
  return header;
}

/**
 * Position after the last written sector from `position`. All written sectors must have the tag of the torn batch and
 * be before `limit`, the end of that batch if its header is readable.
 */
async function endOfTorn(
  reader: SegmentReader,
  position: number,
  limit: number,
  capacityBytes: number,
  sequence: number,
): Promise<number | undefined> {
  const tag = tagOf(sequence);
  let tornTo: number | undefined;
  for (let at = position, length = 0; at < capacityBytes; at += length) {
    length = Math.min(ZEROS_STEP_BYTES, capacityBytes - at);
    const bytes = reader.peek(at, length) ?? (await reader.fill(at, length));
    if (isZero(bytes)) continue;
    length = SECTOR_BYTES;
    if (isZero(bytes, 0, length)) continue;
    const found = new DataView(bytes.buffer, bytes.byteOffset).getUint32(0, true);
    if (found !== tag || at >= limit) {
      throw corrupt(reader.path, at, `unexpected data after the end of the log at byte ${position}`);
    }
    tornTo = at + SECTOR_BYTES;
  }
  return tornTo;
}
