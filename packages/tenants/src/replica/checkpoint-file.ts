import { ByteReader, ByteWriter, crc32c } from '@flotilla/bytes';
import { blob, type Codec, decode, list, mapOf, rest, struct, utf8, varint, versioned } from '@flotilla/bytes/internal';
import { FlotillaError } from '@flotilla/errors';
import { readOrZeros, type TenantDisk } from '@flotilla/storage/internal';
import { LARGE_CHANGE, type LargeChange } from '../format/large-change.js';
import { CHECKSUM_BYTES } from '../format/page-sums.js';
import type { Totals } from './directory.js';

/** All that a replica knows at one index, apart from the content of its files. */
export interface Checkpoint {
  /** That of the host, with the sessions. */
  readonly record: Uint8Array;
  readonly totals: Totals;
  readonly largeChanges: readonly LargeChange[];
  /** The tenants whose files may be damaged on this replica. */
  readonly doubted: readonly string[];
  /** The index of the last removal whose bytes may still be in this server's log; 0 if there is none. */
  readonly removedAt: number;
  /** A snapshot of the store. */
  readonly store: Uint8Array;
}

const CHECKPOINT: Codec<Checkpoint> = versioned(
  1,
  struct<Checkpoint>({
    record: blob(),
    totals: struct<Totals>({ pages: varint, byMigrations: mapOf(varint, varint) }),
    largeChanges: list(LARGE_CHANGE),
    doubted: list(utf8()),
    removedAt: varint,
    store: rest,
  }),
);

/** Undefined if there is none. @throws {FlotillaError} StorageCorrupt, IncompatibleVersion */
export function readCheckpoint(disk: TenantDisk, folder: string): Checkpoint | undefined {
  const path = `${folder}/checkpoint`;
  using file = disk.open(path);
  if (file === undefined) return undefined;
  const bytes = readOrZeros(file, 0, new Uint8Array(file.size));
  const content = bytes.subarray(CHECKSUM_BYTES);
  if (content.length > 0 && new ByteReader(bytes).u32() === crc32c(content)) return decode(CHECKPOINT, content);
  const reason = 'its checksum is wrong';
  throw new FlotillaError('StorageCorrupt', {
    message: `${path} is damaged: ${reason}`,
    details: { path, offset: 0, reason },
  });
}

/** Replaces the last one atomically, once the files that it relies on are durable. */
export async function writeCheckpoint(
  disk: TenantDisk,
  folder: string,
  checkpoint: Checkpoint,
  unsynced: readonly string[],
): Promise<void> {
  const next = `${folder}/checkpoint.next`;
  const writer = new ByteWriter(checkpoint.store.length + checkpoint.record.length + 1_024);
  writer.u32(0);
  CHECKPOINT.write(writer, checkpoint);
  writer.patchU32(0, crc32c(writer.view(), 0, CHECKSUM_BYTES));
  {
    using file = disk.create(next);
    file.resize(0);
    file.write(0, writer.view());
  }
  // The folder has the names of the folders in it.
  await disk.sync([...unsynced, next, folder]);
  disk.rename(next, `${folder}/checkpoint`);
  await disk.sync([folder]);
}
