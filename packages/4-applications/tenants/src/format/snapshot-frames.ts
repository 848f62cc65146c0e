// The snapshot of a group with tenants: its files piece by piece, and then its store. Each frame follows its length.
// A group without tenants has the snapshot of a plain store, which members that keep no files can restore too.
import { ByteReader, ByteWriter, equals } from '@flotilla/bytes';
import { type Codec, decode, list, rest, union, utf8, varint, withoutZeroRuns } from '@flotilla/bytes/internal';
import { ChunkReader } from '@flotilla/cluster/internal';
import { malformed, malformedFrame } from '@flotilla/errors/internal';
import { DEFAULT_MACHINE, QUALIFIED_KEY } from '@flotilla/protocol/internal';
import { LARGE_CHANGE, type LargeChange } from './large-change.js';

export type SnapshotFrame =
  /** The first frame of a snapshot that leaves out files. Its receiver keeps those that it has. */
  | { readonly kind: 'partial' }
  /** Those that have tenants in the store. Without this frame, it is only `default`. */
  | { readonly kind: 'databases'; readonly names: readonly string[] }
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
  tenant: [0, { key: QUALIFIED_KEY }],
  piece: [1, { page: varint, bytes: rest }],
  tenantEnd: [2, { pages: varint }],
  staged: [3, { version: varint, offset: varint, bytes: rest }],
  end: [4, { largeChanges: list(LARGE_CHANGE) }],
  packedPiece: [5, { page: varint, bytes: withoutZeroRuns(FRAME_BYTES_MAX) }],
  partial: [6, {}],
  databases: [7, { names: list(utf8()) }],
});

/** Frames are gathered into chunks of about this size, since each chunk is one write to the disk. */
const CHUNK_BYTES = 262_144;

/** The frame that names the databases of a snapshot, unless it has only `default`. */
export function framesOfDatabases(names: readonly string[]): SnapshotFrame[] {
  return names.every((name) => name === DEFAULT_MACHINE) ? [] : [{ kind: 'databases', names }];
}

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

/** Reads a snapshot frame by frame. That of a plain store reads as one without files. */
export class FrameReader {
  readonly #reader: ChunkReader;
  /** The first bytes of a plain store. */
  readonly #start: Uint8Array | undefined;

  private constructor(reader: ChunkReader, start: Uint8Array | undefined) {
    this.#reader = reader;
    this.#start = start;
  }

  /** @throws {FlotillaError} MalformedFrame */
  static async of(chunks: AsyncIterable<Uint8Array>): Promise<FrameReader> {
    const reader = new ChunkReader(chunks, (read) => malformedFrame(`a snapshot of tenants ends after ${read} bytes`));
    const first = new Uint8Array(await reader.take(1));
    if (first[0] !== SNAPSHOT_MAGIC[0]) return new FrameReader(reader, first);
    if (equals(await reader.take(SNAPSHOT_MAGIC.length - 1), SNAPSHOT_MAGIC.subarray(1)))
      return new FrameReader(reader, undefined);
    throw malformedFrame('the snapshot is not one of tenants, or is of a later release');
  }

  get isPlainStore(): boolean {
    return this.#start !== undefined;
  }

  /** @throws {FlotillaError} MalformedFrame */
  async next(): Promise<SnapshotFrame> {
    if (this.isPlainStore) return { kind: 'end', largeChanges: [] };
    const length = new ByteReader(await this.#reader.take(LENGTH_BYTES)).u32();
    if (length > FRAME_BYTES_MAX) throw malformedFrame(`a frame of a snapshot cannot have ${length} bytes`);
    return decode(FRAME, await this.#reader.take(length), malformed('a snapshot of tenants'));
  }

  /** What follows the last frame. */
  async *store(): AsyncGenerator<Uint8Array, void, undefined> {
    if (this.#start !== undefined) yield this.#start;
    yield* this.#reader.rest();
  }
}
