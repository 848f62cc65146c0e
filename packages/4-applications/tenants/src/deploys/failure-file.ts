// A migration is tried only when its tenant is used, so after a restart nothing else would show that it has failed.
// The file is only a note for the status: it is never synced, and one that cannot be read counts as empty.
import { type Codec, decode, encode, list, struct, utf8, varint, versioned } from '@flotilla/bytes/internal';
import { DEFAULT_MACHINE, QUALIFIED_KEY } from '@flotilla/protocol/internal';
import { readOrZeros, type TenantDisk } from '@flotilla/storage/internal';
import { fileNameOf } from '../files/tenant-paths.js';

/** A tenant for which a migration has failed. */
export interface SavedFailure {
  readonly key: string;
  readonly version: number;
  readonly schema: number;
  readonly message: string;
}

const FAILURES: Codec<readonly SavedFailure[]> = versioned(
  1,
  list(struct<SavedFailure>({ key: QUALIFIED_KEY, version: varint, schema: varint, message: utf8() })),
);

export function readFailures(disk: TenantDisk, path: string): readonly SavedFailure[] {
  try {
    using file = disk.open(path);
    return file === undefined ? [] : decode(FAILURES, readOrZeros(file, 0, new Uint8Array(file.size)));
  } catch {
    // A crash has torn it. The next call of each tenant finds its failure again.
    return [];
  }
}

/** @throws {FlotillaError} StorageFull, StorageFailed */
export function writeFailures(disk: TenantDisk, path: string, failures: readonly SavedFailure[]): void {
  if (failures.length === 0) return disk.remove(path);
  using file = disk.create(path);
  file.resize(0);
  file.write(0, encode(FAILURES, failures));
}

/** @param folder That of a replica */
export function failuresPathOf(folder: string, database: string): string {
  return `${folder}/failed-migrations${database === DEFAULT_MACHINE ? '' : `.${fileNameOf(database)}`}`;
}
