import { ByteReader, ByteWriter, crc32c, toHex } from '@flotilla/bytes';
import { SECTOR_BYTES } from '../files.js';
import { PREAMBLE_BYTES, readPreamble, writePreamble } from '../format-preamble.js';
import { corrupt, readOrCorrupt } from '../storage-errors.js';

/** The first eight bytes of a segment file. */
const SEGMENT_MAGIC = 'FLOTSEGM';
/** The segment version that this program writes, and the highest that it reads. */
const SEGMENT_VERSION = 1;
/** Size of a log's id, in bytes. */
export const LOG_ID_BYTES = 16;

/**
 * The header of a segment.
 *
 * - `free`: the content is unused.
 * - `log`: batches with consecutive sequences, as appended, followed by zeros. `first` = `last`: the segment's number.
 * - `compacted`: the live data of the segments `first` to `last`, which it replaces. `generation` increases with each
 *   compaction. Of two segments that replace the same ones, the one with the higher generation is valid.
 */
export type SegmentHeader =
  | { readonly state: 'free' }
  | { readonly state: 'log'; readonly first: number; readonly last: number }
  | {
      readonly state: 'compacted';
      readonly first: number;
      readonly last: number;
      readonly generation: number;
      /** The last sequence of segment `last`. The next segment continues with the one after it. */
      readonly lastSequence: number;
      /** Size of the batches after the header, in bytes. */
      readonly contentBytes: number;
      readonly batches: number;
      /**
       * CRC32C of the consecutive batch headers. It detects a valid batch that does not belong here, such as one from
       * an earlier use of the segment. 0: unknown, in segments written by early versions.
       */
      readonly headersChecksum: number;
    };

const STATES = ['free', 'log', 'compacted'] as const;

/** Encodes the header sector. `capacityBytes` is the size of the file, including the header. */
export function encodeSegmentHeader(logId: Uint8Array, capacityBytes: number, header: SegmentHeader): Uint8Array {
  const writer = new ByteWriter(SECTOR_BYTES);
  writePreamble(writer, SEGMENT_MAGIC, SEGMENT_VERSION);
  writer.raw(logId);
  writer.u32(STATES.indexOf(header.state));
  writer.u64(capacityBytes);
  writer.u64(header.state === 'free' ? 0 : header.first);
  writer.u64(header.state === 'free' ? 0 : header.last);
  const compacted = header.state === 'compacted' ? header : undefined;
  writer.u64(compacted?.generation ?? 0);
  writer.u64(compacted?.lastSequence ?? 0);
  writer.u64(compacted?.contentBytes ?? 0);
  writer.u64(compacted?.batches ?? 0);
  writer.u32(compacted?.headersChecksum ?? 0);
  writer.raw(new Uint8Array(SECTOR_BYTES - 4 - writer.length));
  writer.u32(crc32c(writer.view()));
  return writer.take();
}

/** @throws StorageCorrupt, IncompatibleVersion */
export function decodeSegmentHeader(
  sector: Uint8Array,
  path: string,
): { readonly logId: string; readonly capacityBytes: number; readonly header: SegmentHeader } {
  readPreamble(sector, SEGMENT_MAGIC, SEGMENT_VERSION, path);
  const checksum = new ByteReader(sector, SECTOR_BYTES - 4).u32();
  if (checksum !== crc32c(sector, 0, 0, SECTOR_BYTES - 4)) throw corrupt(path, 0, 'header checksum mismatch');
  return readOrCorrupt(path, () => readFields(new ByteReader(sector, PREAMBLE_BYTES), path));
}

function readFields(reader: ByteReader, path: string): ReturnType<typeof decodeSegmentHeader> {
  const logId = toHex(reader.raw(LOG_ID_BYTES));
  const state = STATES[reader.u32()];
  const capacityBytes = reader.u64();
  const first = reader.u64();
  const last = reader.u64();
  const generation = reader.u64();
  const lastSequence = reader.u64();
  const contentBytes = reader.u64();
  const batches = reader.u64();
  const headersChecksum = reader.u32();
  if (state === undefined || capacityBytes < 2 * SECTOR_BYTES || first > last) {
    throw corrupt(path, PREAMBLE_BYTES, 'inconsistent header');
  }
  if (state === 'free') return { logId, capacityBytes, header: { state } };
  if (state === 'log') return { logId, capacityBytes, header: { state, first, last } };
  return {
    logId,
    capacityBytes,
    header: { state, first, last, generation, lastSequence, contentBytes, batches, headersChecksum },
  };
}
