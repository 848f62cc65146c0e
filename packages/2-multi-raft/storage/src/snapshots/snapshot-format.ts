import { ByteReader, ByteWriter, MalformedBytes } from '@flotilla/bytes';
import { type Codec, convert, encode, merge, prefixed, struct, u32, u64, varint } from '@flotilla/bytes/internal';
import { SECTOR_BYTES } from '../files.js';
import { PREAMBLE_BYTES, readPreamble, writePreamble } from '../format-preamble.js';
import type { SnapshotMark } from '../log-engine.js';
import { SNAPSHOT_MARK_FIELDS } from '../segmented-log/group-record.js';
import { isSealed, seal, wholeSectors } from '../segmented-log/sectors.js';
import { corrupt, readOrCorrupt } from '../storage-errors.js';

/*
 * A snapshot file has a header (whole sectors), two progress sectors, and the content. A progress sector records how
 * many bytes of content are durable, with their checksum. The two are written alternately, and the one with the higher
 * turn is valid.
 */

/** The first eight bytes of a snapshot file. */
const SNAPSHOT_MAGIC = 'FLOTSNAP';
/** The snapshot version that this program writes, and the highest that it reads. */
const SNAPSHOT_VERSION = 1;

const HEADER_BYTES_MAX = 1024 * 1024;
const PROGRESS_MAGIC = 0x474f5250;

/** The group and log position of a snapshot. */
export interface SnapshotTitle extends SnapshotMark {
  readonly group: number;
}

/** The content of a progress sector. */
export interface SnapshotProgress {
  readonly turn: number;
  /** Size of the durable content, in bytes. */
  readonly size: number;
  /** CRC32C of these bytes. */
  readonly checksum: number;
  readonly isComplete: boolean;
}

const TITLE: Codec<SnapshotTitle> = merge(struct({ group: varint }), SNAPSHOT_MARK_FIELDS);

const PROGRESS = prefixed(
  u32,
  PROGRESS_MAGIC,
  'not a progress sector',
  struct<SnapshotProgress>({
    isComplete: convert(u32, (word) => word === 1, Number),
    turn: u64,
    size: u64,
    checksum: u32,
  }),
);

/** Encodes the sectors of the header. */
export function encodeSnapshotHeader(title: SnapshotTitle): Uint8Array {
  const body = encode(TITLE, title);
  const bytes = wholeSectors(PREAMBLE_BYTES + 8 + body.length + 4);
  const writer = new ByteWriter(bytes);
  writePreamble(writer, SNAPSHOT_MAGIC, SNAPSHOT_VERSION);
  writer.u32(bytes);
  writer.u32(body.length);
  writer.raw(body);
  return seal(writer.view(), bytes);
}

/** The length of the header, which its first sector contains. @throws StorageCorrupt, IncompatibleVersion */
export function snapshotHeaderBytes(sector: Uint8Array, path: string): number {
  readPreamble(sector, SNAPSHOT_MAGIC, SNAPSHOT_VERSION, path);
  if (sector.length < SECTOR_BYTES) throw corrupt(path, sector.length, 'truncated header');
  const bytes = new ByteReader(sector, PREAMBLE_BYTES).u32();
  if (bytes === 0 || bytes % SECTOR_BYTES !== 0 || bytes > HEADER_BYTES_MAX) {
    throw corrupt(path, PREAMBLE_BYTES, `invalid header size: ${bytes} bytes`);
  }
  return bytes;
}

/** @throws StorageCorrupt, IncompatibleVersion */
export function decodeSnapshotHeader(header: Uint8Array, path: string): SnapshotTitle {
  if (!isSealed(header, header.length)) throw corrupt(path, 0, 'header checksum mismatch');
  const reader = new ByteReader(header, PREAMBLE_BYTES + 4);
  return readOrCorrupt(path, () => TITLE.read(new ByteReader(reader.raw(reader.u32()))));
}

/** Encodes one progress sector. */
export function encodeProgress(progress: SnapshotProgress): Uint8Array {
  return seal(encode(PROGRESS, progress), SECTOR_BYTES);
}

/** Decodes a progress sector. Undefined if it was never written, or is damaged. */
export function decodeProgress(sector: Uint8Array): SnapshotProgress | undefined {
  if (sector.length < SECTOR_BYTES || !isSealed(sector, SECTOR_BYTES)) return undefined;
  try {
    return PROGRESS.read(new ByteReader(sector));
  } catch (error) {
    if (error instanceof MalformedBytes) return undefined;
    throw error;
  }
}
