import { ByteReader, ByteWriter, hex, struct, toHex, u32, u64 } from '@flotilla/bytes/internal';
import { SECTOR_BYTES } from '../files.js';
import { PREAMBLE_BYTES, readPreamble, writePreamble } from '../format-preamble.js';
import { corrupt, readOrCorrupt } from '../storage-errors.js';
import { isSealed, seal } from './sectors.js';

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

/** Every state stores all fields; those that it does not have are 0. */
const FIELDS = struct({
  logId: hex(LOG_ID_BYTES),
  state: u32,
  capacityBytes: u64,
  first: u64,
  last: u64,
  generation: u64,
  lastSequence: u64,
  contentBytes: u64,
  batches: u64,
  headersChecksum: u32,
});
const ZEROS = { first: 0, last: 0, generation: 0, lastSequence: 0, contentBytes: 0, batches: 0, headersChecksum: 0 };

/** Encodes the header sector. `capacityBytes` is the size of the file, including the header. */
export function encodeSegmentHeader(logId: Uint8Array, capacityBytes: number, header: SegmentHeader): Uint8Array {
  const writer = new ByteWriter(SECTOR_BYTES);
  writePreamble(writer, SEGMENT_MAGIC, SEGMENT_VERSION);
  const state = STATES.indexOf(header.state);
  FIELDS.write(writer, { ...ZEROS, ...header, logId: toHex(logId), state, capacityBytes });
  return seal(writer.view(), SECTOR_BYTES);
}

/** @throws StorageCorrupt, IncompatibleVersion */
export function decodeSegmentHeader(
  sector: Uint8Array,
  path: string,
): { readonly logId: string; readonly capacityBytes: number; readonly header: SegmentHeader } {
  readPreamble(sector, SEGMENT_MAGIC, SEGMENT_VERSION, path);
  if (!isSealed(sector, SECTOR_BYTES)) throw corrupt(path, 0, 'header checksum mismatch');
  const { logId, capacityBytes, ...fields } = readOrCorrupt(path, () =>
    FIELDS.read(new ByteReader(sector, PREAMBLE_BYTES)),
  );
  const { first, last } = fields;
  const state = STATES[fields.state];
  if (state === undefined || capacityBytes < 2 * SECTOR_BYTES || first > last) {
    throw corrupt(path, PREAMBLE_BYTES, 'inconsistent header');
  }
  if (state === 'free') return { logId, capacityBytes, header: { state } };
  return { logId, capacityBytes, header: state === 'log' ? { state, first, last } : { ...fields, state } };
}
