// The snapshot of a group with tenants: its files piece by piece, and then its store. Each frame follows its length.
import { ByteReader, ByteWriter } from '@flotilla/bytes';
import { type Codec, decode, list, rest, union, utf8, varint, withoutZeroRuns } from '@flotilla/bytes/internal';
import { ChunkReader } from '@flotilla/cluster/internal';
import { malformed, malformedFrame } from '@flotilla/errors/internal';
import { LARGE_CHANGE, type LargeChange } from './large-change.js';

export type SnapshotFrame =
  /** The first frame of a snapshot that leaves out files. Its receiver keeps those that it has. */
  | { readonly kind: 'partial' }
  /** Begins the file of a tenant, perhaps once more. Its pieces follow. */
  | { readonly kind: 'tenant'; readonly key: string }
  | { readonly kind: 'piece'; readonly page: number; readonly bytes: Uint8Array }
  /** The same, stored without its runs of zeros. */
  | { readonly kind: 'packedPiece'; readonly page: number; readonly bytes: Uint8Array }
  | { readonly kind: 'tenantEnd'; readonly pages: number }
  /** A part of the file of a large change. */
  | { readonly kind: 'staged'; readonly version: number; readonly offset: number; readonly bytes: Uint8Array }
  /** The last frame. A snapshot of the store follows it. */
  | { readonly kind: 'end'; readonly largeChanges: readonly LargeChange[] };

/** A store would take it for a snapshot of a later release. */
const SNAPSHOT_MAGIC: Uint8Array = Uint8Array.of(0x66, 0x6c, 0x74, 1);
const LENGTH_BYTES = 4;
const FRAME_BYTES_MAX = 64 * 1_048_576;

const FRAME: Codec<SnapshotFrame> = union('frame of a snapshot', {
  tenant: [0, { key: utf8() }],
  piece: [1, { page: varint, bytes: rest }],
  tenantEnd: [2, { pages: varint }],
  staged: [3, { version: varint, offset: varint, bytes: rest }],
  end: [4, { largeChanges: list(LARGE_CHANGE) }],
  packedPiece: [5, { page: varint, bytes: withoutZeroRuns(FRAME_BYTES_MAX) }],
  partial: [6, {}],
});

/** Frames are gathered into chunks of about this size, since each chunk is one write to the disk. */
const CHUNK_BYTES = 262_144;

/** Encodes the part of a snapshot before its store. */
export async function* encodeFrames(
  frames: Iterable<SnapshotFrame> | AsyncIterable<SnapshotFrame>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const writer = new ByteWriter(1_024);
  writer.raw(SNAPSHOT_MAGIC);
  for await (const frame of frames) {
    const start = writer.length;
    writer.u32(0);
    FRAME.write(writer, frame);
    writer.patchU32(start, writer.length - start - LENGTH_BYTES);
    if (writer.length >= CHUNK_BYTES) yield writer.take();
  }
  if (writer.length > 0) yield writer.take();
}

/** Reads a snapshot frame by frame. */
export class FrameReader {
  readonly #reader: ChunkReader;

  private constructor(reader: ChunkReader) {
    this.#reader = reader;
  }

  /** @throws {FlotillaError} MalformedFrame */
  static async of(chunks: AsyncIterable<Uint8Array>): Promise<FrameReader> {
    const reader = new ChunkReader(chunks, (read) => malformedFrame(`a snapshot of tenants ends after ${read} bytes`));
    const magic = await reader.take(SNAPSHOT_MAGIC.length);
    if (magic.every((byte, at) => byte === SNAPSHOT_MAGIC[at])) return new FrameReader(reader);
    throw malformedFrame('the snapshot is not one of tenants, or is of a later release');
  }

  /** @throws {FlotillaError} MalformedFrame */
  async next(): Promise<SnapshotFrame> {
    const length = new ByteReader(await this.#reader.take(LENGTH_BYTES)).u32();
    if (length > FRAME_BYTES_MAX) throw malformedFrame(`a frame of a snapshot cannot have ${length} bytes`);
    return decode(FRAME, await this.#reader.take(length), malformed('a snapshot of tenants'));
  }

  /** What follows the last frame. */
  store(): AsyncIterable<Uint8Array> {
    return this.#reader.rest();
  }
}
