import { constants, copyFileSync, linkSync, writeFileSync } from 'node:fs';
import { invariant } from '@flotilla/errors';
import { onDisk, openToRead, removeFile } from '@flotilla/storage-node/internal';
import type { DiskFile } from '@flotilla/storage/internal';
import { PAGE_BYTES } from '@flotilla/tenants/internal';
import { openNative } from '../connection/node-sqlite.js';
import { TenantConnection } from '../connection/tenant-connection.js';
import { type Committed, committedSince, type WalPosition } from './wal-frames.js';

/**
 * In exclusive mode a WAL needs no shared memory. Freed pages would keep deleted rows.
 */
const SETUP = `PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = OFF;
  PRAGMA wal_autocheckpoint = 0; PRAGMA secure_delete = ON; PRAGMA foreign_keys = ON`;
const NEW_FILE = `PRAGMA page_size = ${PAGE_BYTES}; PRAGMA journal_mode = WAL`;
/** For another thread that is just closing the file. */
const WAIT = 'PRAGMA busy_timeout = 5000';

/** What to do about a lock of another connection: wait for it, fail at once, or avoid it by opening a copy. */
export type IfLocked = 'wait' | 'fail' | 'copy';

/**
 * A connection that reads a tenant's file, and never writes it: all that it commits stays in a WAL of its own. To undo
 * that, close it.
 *
 * SQLite copies its WAL into the database when it closes, unless the file has lost the name by which it was opened. So
 * it gets a hard link, which is then removed. `checkGuard` tests that at each start.
 */
export class ScratchConnection implements Disposable {
  readonly connection: TenantConnection;
  readonly #wal: DiskFile;
  #walEnd: WalPosition | undefined;
  #pagesMax: number;

  /**
   * @param source The path of the tenant's file, which must be in WAL mode; or its bytes, for a copy. Undefined begins
   * an empty database
   * @param link A free path on the same disk
   * @throws {FlotillaError} StorageCorrupt, StorageFailed, StorageFull
   */
  constructor(source: string | Uint8Array | undefined, link: string, pagesMax: number, ifLocked: IfLocked = 'wait') {
    this.#pagesMax = pagesMax;
    const path = typeof source === 'string' ? source : undefined;
    let connection: TenantConnection | undefined;
    try {
      if (path !== undefined && ifLocked === 'copy')
        onDisk('copy', path, () => copyFileSync(path, link, constants.COPYFILE_FICLONE));
      else if (path !== undefined) onDisk('link', path, () => linkSync(path, link));
      else if (source !== undefined) onDisk('write', link, () => writeFileSync(link, source, { mode: 0o600 }));
      connection = this.connection = new TenantConnection(
        path ?? link,
        onDisk('open', link, () => openNative(link)),
      );
      if (ifLocked === 'wait') connection.ownScript(WAIT);
      // Setting the limit reads the file, which opens the WAL.
      connection.ownScript(`${SETUP}; ${source === undefined ? NEW_FILE : ''}; PRAGMA max_page_count = ${pagesMax}`);
      // It reads the file, which must be locked first.
      connection.readSchema();
      const wal = openToRead(`${link}-wal`);
      if (wal === undefined) throw connection.damage('it is not in WAL mode');
      this.#wal = wal;
    } catch (error) {
      removeFile(link);
      connection?.close();
      throw error;
    } finally {
      removeFile(link);
      removeFile(`${link}-wal`);
    }
  }

  limitSize(pagesMax: number): void {
    if (pagesMax !== this.#pagesMax) this.connection.ownScript(`PRAGMA max_page_count = ${pagesMax}`);
    this.#pagesMax = pagesMax;
  }

  get walBytes(): number {
    return this.#wal.size;
  }

  /** What it has committed since the last call. @throws {FlotillaError} StorageFailed */
  takeCommitted(): Committed | undefined {
    invariant(!this.connection.native.isTransaction, 'a change is taken between transactions');
    invariant(this.connection.failure === undefined, 'no change is taken from a connection that has failed');
    const mayLackChecksums = this.connection.hasUndoneWrites && omitsChecksums(this.connection);
    const committed = committedSince(this.#wal, this.#walEnd, mayLackChecksums);
    this.#walEnd = committed?.end ?? this.#walEnd;
    return committed;
  }

  [Symbol.dispose](): void {
    this.connection.close();
    this.#wal[Symbol.dispose]();
  }
}

/** See `committedSince`. A Node that was built with the SQLite of its system can have such a version. */
function omitsChecksums(connection: TenantConnection): boolean {
  const [row] = connection.own<{ version: string }>('SELECT sqlite_version() AS version');
  const [, minor = 0, patch = 0] = row?.version.split('.').map(Number) ?? [];
  return minor < 50 || (minor === 50 && patch < 2);
}
