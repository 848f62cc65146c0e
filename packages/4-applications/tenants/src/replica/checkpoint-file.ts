// checkpoint = u32 CRC32C of the rest, u8 version, the fields of `Checkpoint`, a snapshot of the store
//
// The store may be large, so it is read and written in pieces, and other work runs between them.
import { ByteReader, ByteWriter, bulkCrc32c, MalformedBytes } from '@flotilla/bytes';
import { blob, type Codec, convert, encode, list, mapOf, struct, u32, utf8, varint } from '@flotilla/bytes/internal';
import { FlotillaError, unsupportedVersion } from '@flotilla/errors/internal';
import { DEFAULT_MACHINE, QUALIFIED_KEY } from '@flotilla/protocol/internal';
import { type DiskFile, readOrZeros, type TenantDisk } from '@flotilla/storage/internal';
import { LARGE_CHANGE, type LargeChange } from '../format/large-change.js';
import { CHECKSUM_BYTES } from '../format/page-sums.js';
import { type DatabaseTotals, NO_TENANTS, type Totals } from './directory.js';

/** All that a replica knows at one index, apart from its store and the content of its files. */
export interface Checkpoint {
  /** That of the host, with the sessions. */
  readonly record: Uint8Array;
  readonly totals: Totals;
  readonly largeChanges: readonly LargeChange[];
  /** The tenants whose files may be damaged on this replica. */
  readonly doubted: readonly string[];
  /** The index of the last removal whose bytes may still be in this server's log; 0 if there is none. */
  readonly removedAt: number;
}

/** Where a replica keeps its checkpoint. */
export interface CheckpointFolder {
  readonly disk: TenantDisk;
  readonly folder: string;
  /** Lets other work run. */
  readonly pause: () => Promise<void>;
}

const PIECE_BYTES = 262_144;

const OF_DATABASE = struct<DatabaseTotals>({ pages: varint, byMigrations: mapOf(varint, varint) });
const OF_DEFAULT = convert(
  OF_DATABASE,
  (totals): Totals => (totals.byMigrations.size === 0 ? NO_TENANTS : new Map([[DEFAULT_MACHINE, totals]])),
  (totals) => totals.get(DEFAULT_MACHINE) ?? { pages: 0, byMigrations: new Map() },
);

function fieldsWith(totals: Codec<Totals>): Codec<Checkpoint> {
  const largeChanges = list(LARGE_CHANGE);
  return struct<Checkpoint>({ record: blob(), totals, largeChanges, doubted: list(QUALIFIED_KEY), removedAt: varint });
}

/** From version 1. The first is written unless a named database has tenants. */
const VERSIONS = [fieldsWith(OF_DEFAULT), fieldsWith(mapOf(utf8(), OF_DATABASE))] as const;

/**
 * Resolves to undefined if there is none. Rejects with StorageCorrupt or IncompatibleVersion.
 *
 * @param restore Gets the snapshot of the store
 */
export async function readCheckpoint(
  { disk, folder, pause }: CheckpointFolder,
  restore: (store: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<Checkpoint | undefined> {
  const path = `${folder}/checkpoint`;
  using file = disk.open(path);
  if (file === undefined) return undefined;
  let checksum = 0;
  for await (const piece of piecesOf(file, CHECKSUM_BYTES, pause)) checksum = bulkCrc32c(piece, checksum);
  const stored = new ByteReader(readOrZeros(file, 0, new Uint8Array(CHECKSUM_BYTES))).u32();
  if (file.size <= CHECKSUM_BYTES || stored !== checksum) throw damaged(path, 'its checksum is wrong');
  const { checkpoint, end } = readFields(file);
  await restore(piecesOf(file, end, pause));
  return checkpoint;
}

/** Their length is not stored, so it tries ever longer starts of the file. */
function readFields(file: DiskFile): { readonly checkpoint: Checkpoint; readonly end: number } {
  for (let length = PIECE_BYTES; ; length *= 4) {
    const reader = new ByteReader(readOrZeros(file, 0, new Uint8Array(Math.min(length, file.size))), CHECKSUM_BYTES);
    const version = reader.u8();
    const fields = VERSIONS[version - 1];
    if (fields === undefined) throw unsupportedVersion('the checkpoint of a group', VERSIONS.length)(version);
    try {
      return { checkpoint: fields.read(reader), end: reader.offset };
    } catch (error) {
      if (!(error instanceof MalformedBytes) || length >= file.size) throw error;
    }
  }
}

async function* piecesOf(file: DiskFile, start: number, pause: () => Promise<void>): AsyncGenerator<Uint8Array, void> {
  for (let at = start; at < file.size; at += PIECE_BYTES) {
    if (at > start) await pause();
    yield readOrZeros(file, at, new Uint8Array(Math.min(PIECE_BYTES, file.size - at)));
  }
}

/** Replaces the last one atomically, once the files that it relies on are durable. */
export async function writeCheckpoint(
  { disk, folder, pause }: CheckpointFolder,
  checkpoint: Checkpoint,
  store: AsyncIterable<Uint8Array>,
  unsynced: readonly string[],
): Promise<void> {
  const next = `${folder}/checkpoint.next`;
  const isFirstVersion = [...checkpoint.totals.keys()].every((name) => name === DEFAULT_MACHINE);
  const writer = new ByteWriter(checkpoint.record.length + 1_024);
  writer.u8(isFirstVersion ? 1 : 2);
  VERSIONS[isFirstVersion ? 0 : 1].write(writer, checkpoint);
  {
    using file = disk.create(next);
    file.resize(0);
    let [position, checksum] = [CHECKSUM_BYTES, 0];
    const flush = (): void => {
      file.write(position, writer.view());
      [position, checksum] = [position + writer.length, bulkCrc32c(writer.view(), checksum)];
      writer.truncate(0);
    };
    for await (const chunk of store) {
      writer.raw(chunk);
      if (writer.length < PIECE_BYTES) continue;
      flush();
      await pause();
    }
    flush();
    file.write(0, encode(u32, checksum));
  }
  // The folder has the names of the folders in it.
  await disk.sync([...unsynced, next, folder]);
  disk.rename(next, `${folder}/checkpoint`);
  await disk.sync([folder]);
}

function damaged(path: string, reason: string): FlotillaError<'StorageCorrupt'> {
  return new FlotillaError('StorageCorrupt', {
    message: `${path} is damaged: ${reason}`,
    details: { path, offset: 0, reason },
  });
}
