// Makes a change from nothing of a whole file: an upload, or a tenant that is vacuumed.
import { crc32c } from '@flotilla/bytes';
import { invalidArgument, isFlotillaError } from '@flotilla/errors/internal';
import { openToRead, openToWrite, removeFile } from '@flotilla/storage-node/internal';
import { type DiskFile, readOrZeros } from '@flotilla/storage/internal';
import {
  type ChangedFile,
  damagedTenant,
  type LoadSpec,
  type MigrationChoice,
  NO_FILE,
  noSpace,
  PAGE_BYTES,
  type VacuumSpec,
} from '@flotilla/tenants/internal';
import { isDamage, openNative, resultCodeOf } from '../connection/node-sqlite.js';
import type { PlainConnection } from '../connection/plain-connection.js';
import { TenantConnection } from '../connection/tenant-connection.js';
import { rebuildFile, type SourceChecks } from '../files/rebuild-file.js';
import { checksumsOf } from './open-tenant.js';
import { aboveLimit, isMigrationFull, SQLITE_FULL } from './size-limit.js';
import type { TenantMigrations } from './tenant-migrations.js';

/**
 * Checks an uploaded database, and gives it all migrations.
 *
 * @param target A free path for a temporary file
 * @throws {FlotillaError} InvalidArgument, InvalidConfig, QuotaExceeded, StorageFailed
 */
export function loadFile(
  { path, baseline, limit, ...spec }: LoadSpec,
  migrations: TenantMigrations,
  target: string,
): { readonly changed: ChangedFile & Disposable; readonly historyLength: number } {
  let historyLength = 0;
  try {
    prepareUpload(path, (connection) => {
      migrations.adopt(connection, baseline, spec);
      migrate(connection, migrations, spec);
      historyLength = connection.own('SELECT number FROM flotilla_migrations').length;
    });
  } finally {
    for (const each of [`${path}-wal`, `${path}-journal`]) removeFile(each);
  }
  using source = openToRead(path) as DiskFile;
  const changed = rebuilt(source, target, { damaged: (reason) => unusable(`it is damaged: ${reason}`) });
  if (changed.pages <= limit.pages) return { changed, historyLength };
  changed[Symbol.dispose]();
  throw aboveLimit(changed.pages, limit);
}

/**
 * A tenant without its free pages. Each page is checked when it is read, since the result replaces all copies.
 *
 * @throws {FlotillaError} QuotaExceeded, StorageCorrupt, StorageFailed
 */
export function vacuumFile({ key, paths, record }: VacuumSpec, target: string): ChangedFile & Disposable {
  const damaged = (reason: string): Error => damagedTenant(key, paths.file, reason);
  using source = openToRead(paths.file);
  const checksums = checksumsOf(source, record.pages);
  if (source === undefined || checksums.sum(record.pages) !== record.sum) throw damaged('its checksum is wrong');
  return rebuilt(source, target, {
    damaged,
    checkPage(page, bytes) {
      if (crc32c(bytes) !== checksums.get(page)) throw damaged(`the checksum of page ${page} is wrong`);
    },
  });
}

function rebuilt(source: DiskFile, target: string, checks: SourceChecks): ChangedFile & Disposable {
  let file: DiskFile | undefined;
  try {
    file = openToWrite(target);
    const pages = rebuildFile(source, file, checks);
    return {
      before: NO_FILE,
      pages,
      written: Uint32Array.from({ length: pages }, (_, at) => at + 1),
      readWritten: (at, page) => void readOrZeros(file, at * PAGE_BYTES, page),
      readOld: () => undefined,
      checksumOf: () => 0,
      changed: () => undefined,
      damaged: () => checks.damaged('it has changed'),
      [Symbol.dispose]: () => file?.[Symbol.dispose](),
    };
  } catch (error) {
    file?.[Symbol.dispose]();
    throw isFlotillaError(error, 'StorageFull') ? noSpace('disk', 0, 0) : error;
  } finally {
    removeFile(target);
  }
}

/** A file that cannot be migrated must not take the place of one that works. */
function migrate(connection: PlainConnection, migrations: TenantMigrations, spec: MigrationChoice): void {
  try {
    connection.ownScript('PRAGMA ignore_check_constraints = OFF');
    migrations.run(connection, 'the file', spec);
  } catch (error) {
    // This connection has no limit of its own.
    if (isMigrationFull(error)) throw noSpace('disk', 0, 0);
    if (!isFlotillaError(error, 'InvalidConfig')) throw error;
    throw unusable(
      `${error.details.key} ${error.details.reason}. If the file has some migrations already, say how many with baseline`,
    );
  }
}

function prepareUpload(path: string, prepare: (connection: PlainConnection) => void): void {
  const connection = new TenantConnection('the file', openNative(path));
  try {
    connection.ownScript(
      'PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = OFF; PRAGMA journal_mode = DELETE; PRAGMA ignore_check_constraints = ON',
    );
    connection.readSchema();
    const finding = connection.own<{ quick_check: string }>('PRAGMA quick_check(1)')[0]?.quick_check;
    if (finding !== 'ok') throw unusable(`it is damaged: ${finding}`);
    prepare(connection);
  } catch (error) {
    const cause = isFlotillaError(error) ? error.cause : undefined;
    if (resultCodeOf(cause) === SQLITE_FULL) throw noSpace('disk', 0, 0);
    // SQLITE_ERROR, as for a collation or a function that this runtime lacks.
    throw isDamage(cause) || resultCodeOf(cause) === 1 ? unusable((cause as Error).message) : error;
  } finally {
    connection.close();
  }
}

function unusable(reason: string): Error {
  return invalidArgument('path', `the file cannot become a tenant: ${reason}; nothing was changed`);
}
