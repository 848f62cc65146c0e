import { type ByteWriter, bulkCrc32c, crc32c } from '@flotilla/bytes';
import { SECTOR_BYTES } from '../files.js';
import { firstZeroSector } from './sectors.js';

/*
 * The format of a batch on disk (all integers little-endian). A batch consists of whole sectors:
 *
 *   0  u32  tag of its sequence: never zero
 *   4  u32  number of sectors
 *   8  u32  payload size in bytes
 *
 *  12  u32  CRC32C of everything from 28 to the end of its last sector
 *
 *  16  u64  sequence
 *
 *  24  u32  CRC32C of bytes 0 to 24
 *
 *  28       payload, then zeros, then the displaced words
 *
 * Every further sector begins with the tag too. A written sector is therefore never all zero, and its batch can be
 * identified. The tags displace four bytes of payload each. These are stored at the end of the batch, those of the
 * second sector last.
 */

/** Size of a batch header in bytes. */
export const BATCH_HEADER_BYTES = 28;

/** Position of the header's own checksum. */
const OWN_CHECKSUM_AT = 24;
const WORD = 4;
const WORDS_PER_SECTOR = SECTOR_BYTES / WORD - 1;
const ZEROS = new Uint8Array(SECTOR_BYTES);

/** The tag at the start of every sector of the batch with this sequence. */
export function tagOf(sequence: number): number {
  return (sequence % 0xffff_ffff) + 1;
}

/** Number of sectors of a batch with this payload. */
export function batchSectors(payloadBytes: number): number {
  const end = BATCH_HEADER_BYTES + payloadBytes;
  let sectors = Math.max(1, Math.ceil((end + (end / SECTOR_BYTES - 1) * WORD) / SECTOR_BYTES));
  while (displacedAt(sectors - 2, sectors) < end) sectors++;
  return sectors;
}

/**
 * Position of the word that the tag of sector `index + 1` displaced, from the start of the batch. For index -1, the end
 * of the batch.
 */
function displacedAt(index: number, sectors: number): number {
  if (index < 0) return sectors * SECTOR_BYTES;
  const fromLast = Math.floor(index / WORDS_PER_SECTOR);
  return (sectors - fromLast) * SECTOR_BYTES - WORD * (1 + (index % WORDS_PER_SECTOR));
}

/** Starts a batch in an empty writer. Write the payload next. */
export function beginBatch(writer: ByteWriter): void {
  writer.raw(ZEROS.subarray(0, BATCH_HEADER_BYTES));
}

/**
 * Completes the batch in `writer`, in place. Returns a view of its sectors, which is valid until the writer is used
 * again.
 */
export function sealBatch(writer: ByteWriter, sequence: number): Uint8Array {
  const payloadBytes = writer.length - BATCH_HEADER_BYTES;
  const sectors = batchSectors(payloadBytes);
  writer.reserve(sectors * SECTOR_BYTES - writer.length);
  while (writer.length < sectors * SECTOR_BYTES) {
    writer.raw(ZEROS.subarray(0, Math.min(SECTOR_BYTES, sectors * SECTOR_BYTES - writer.length)));
  }
  const bytes = writer.view();
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const tag = tagOf(sequence);
  for (let sector = 1; sector < sectors; sector++) {
    const at = sector * SECTOR_BYTES;
    view.setUint32(displacedAt(sector - 1, sectors), view.getUint32(at, true), true);
    view.setUint32(at, tag, true);
  }
  view.setUint32(0, tag, true);
  view.setUint32(4, sectors, true);
  view.setUint32(8, payloadBytes, true);
  view.setUint32(12, bulkCrc32c(bytes.subarray(BATCH_HEADER_BYTES)), true);
  view.setUint32(16, sequence % 0x1_0000_0000, true);
  view.setUint32(20, Math.floor(sequence / 0x1_0000_0000), true);
  view.setUint32(OWN_CHECKSUM_AT, crc32c(bytes, 0, 0, OWN_CHECKSUM_AT), true);
  return bytes;
}

/** The header of a batch, with a valid checksum. */
export interface BatchHeader {
  readonly sequence: number;
  readonly sectors: number;
  readonly payloadBytes: number;
  readonly checksum: number;
}

/** Reads the header at the start of a sector; undefined if its checksum or its values are invalid. */
export function readBatchHeader(sector: Uint8Array): BatchHeader | undefined {
  const view = new DataView(sector.buffer, sector.byteOffset, sector.byteLength);
  if (view.getUint32(OWN_CHECKSUM_AT, true) !== crc32c(sector, 0, 0, OWN_CHECKSUM_AT)) return undefined;
  const sequence = view.getUint32(20, true) * 0x1_0000_0000 + view.getUint32(16, true);
  const sectors = view.getUint32(4, true);
  const payloadBytes = view.getUint32(8, true);
  if (!Number.isSafeInteger(sequence) || view.getUint32(0, true) !== tagOf(sequence)) return undefined;
  if (sectors !== batchSectors(payloadBytes)) return undefined;
  return { sequence, sectors, payloadBytes, checksum: view.getUint32(12, true) };
}

/**
 * Continues `previous`, a CRC32C of consecutive batch headers, with another header. Each header is used without its own
 * checksum, because data followed by its CRC has the same checksum for all data.
 */
export function headersChecksum(sector: Uint8Array, previous: number): number {
  return crc32c(sector, previous, 0, OWN_CHECKSUM_AT);
}

/** Whether the content of a batch matches its checksum. */
export function isBatchWhole(header: BatchHeader, bytes: Uint8Array): boolean {
  return bulkCrc32c(bytes.subarray(BATCH_HEADER_BYTES)) === header.checksum;
}

/**
 * Writes the tag of the batch into every sector that is all zero, in place. If the tag was the only content of such a
 * sector, this repairs it; the checksum of the batch shows whether that is so.
 */
export function retag(header: BatchHeader, bytes: Uint8Array): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const tag = tagOf(header.sequence);
  for (let at = firstZeroSector(bytes); at >= 0; at = firstZeroSector(bytes, at)) view.setUint32(at, tag, true);
}

/** Restores the displaced words in place and returns the payload as a view. Only for a valid batch. */
export function payloadOf(header: BatchHeader, bytes: Uint8Array): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let sector = header.sectors - 1; sector >= 1; sector--) {
    view.setUint32(sector * SECTOR_BYTES, view.getUint32(displacedAt(sector - 1, header.sectors), true), true);
  }
  return bytes.subarray(BATCH_HEADER_BYTES, BATCH_HEADER_BYTES + header.payloadBytes);
}
