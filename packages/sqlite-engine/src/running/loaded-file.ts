import { isFlotillaError } from '@flotilla/errors';
import { invalidArgument } from '@flotilla/errors/internal';
import { openToRead, removeFile } from '@flotilla/storage-node/internal';
import { type DiskFile, readOrZeros } from '@flotilla/storage/internal';
import { type ChangedFile, type LoadOrder, NO_FILE, noRoom, PAGE_BYTES } from '@flotilla/tenants/internal';
import { addExactMath } from '../connection/exact-math.js';
import { isDamage, openNative, resultCodeOf } from '../connection/node-sqlite.js';
import { PlainConnection } from '../connection/plain-connection.js';
import { clearUnusedSpace } from '../files/unused-space.js';
import { aboveLimit, SQLITE_FULL } from './size-limit.js';
import type { TenantMigrations } from './tenant-migrations.js';

/** These two bytes of the first page are 2 in WAL mode (sqlite.org/fileformat2.html, section 1.3.3). */
const JOURNAL_MODE = { from: 18, to: 20, wal: 2 };

/**
 * Checks an uploaded database, and makes of it a change from nothing: with pages of the right size, without free ones,
 * and with all migrations.
 *
 * @throws {FlotillaError} InvalidArgument, InvalidConfig, QuotaExceeded, StorageFailed
 */
export function loadFile({ path, baseline, limit }: LoadOrder, migrations: TenantMigrations): ChangedFile & Disposable {
  const target = `${path}-loaded`;
  let file: DiskFile;
  try {
    rewrite(path, target, (connection) => {
      migrations.adopt(connection, baseline);
      migrate(connection, migrations);
    });
    file = openToRead(target) as DiskFile;
  } finally {
    for (const each of [target, `${path}-wal`, `${path}-journal`]) removeFile(each);
  }
  const pages = file.size / PAGE_BYTES;
  if (pages > limit.pages) {
    file[Symbol.dispose]();
    throw aboveLimit(pages, limit);
  }
  return {
    before: NO_FILE,
    pages,
    written: Uint32Array.from({ length: pages }, (_, at) => at + 1),
    readWritten(at, page) {
      readOrZeros(file, at * PAGE_BYTES, page);
      if (at === 0) page.fill(JOURNAL_MODE.wal, JOURNAL_MODE.from, JOURNAL_MODE.to);
      clearUnusedSpace(page, at + 1);
    },
    readOld: () => undefined,
    checksumOf: () => 0,
    changed: () => undefined,
    damaged: () => unusable('it has changed'),
    [Symbol.dispose]: () => file[Symbol.dispose](),
  };
}

/** A file that cannot be migrated must not take the place of one that works. */
function migrate(connection: PlainConnection, migrations: TenantMigrations): void {
  try {
    connection.ownScript('PRAGMA ignore_check_constraints = OFF');
    migrations.run(connection, 'the file');
    connection.ownScript('PRAGMA foreign_keys = OFF; PRAGMA ignore_check_constraints = ON');
  } catch (error) {
    if (!isFlotillaError(error, 'InvalidConfig')) throw error;
    throw unusable(
      `${error.details.key} ${error.details.reason}. If the file has some migrations already, say how many with baseline`,
    );
  }
}

function rewrite(path: string, target: string, prepare: (connection: PlainConnection) => void): void {
  const connection = new PlainConnection('the file', openNative(path));
  try {
    addExactMath(connection.native);
    connection.ownScript(
      'PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = OFF; PRAGMA journal_mode = DELETE; PRAGMA ignore_check_constraints = ON',
    );
    const finding = connection.own<{ quick_check: string }>('PRAGMA quick_check(1)')[0]?.quick_check;
    if (finding !== 'ok') throw unusable(`it is damaged: ${finding}`);
    prepare(connection);
    connection.ownScript(`PRAGMA page_size = ${PAGE_BYTES}; PRAGMA auto_vacuum = NONE`);
    connection.own('VACUUM INTO ?', target);
  } catch (error) {
    const cause = isFlotillaError(error) ? error.cause : undefined;
    if (resultCodeOf(cause) === SQLITE_FULL) throw noRoom('disk', 0, 0);
    // SQLITE_ERROR, as for a collation or a function that this runtime lacks.
    throw isDamage(cause) || resultCodeOf(cause) === 1 ? unusable((cause as Error).message) : error;
  } finally {
    connection.close();
  }
}

function unusable(reason: string): Error {
  return invalidArgument('path', `the file cannot become a tenant: ${reason}; nothing was changed`);
}
