import { readFileSync } from 'node:fs';
import { equals } from '@flotilla/bytes';
import { invalidConfig, isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import { removeFile } from '@flotilla/storage-node/internal';
import { openNative, resultCodeOf } from '../connection/node-sqlite.js';
import { SQLITE_FULL } from '../running/size-limit.js';
import { ScratchConnection } from './scratch-connection.js';

/**
 * Tries whether this SQLite and this file system keep uncommitted data out of a tenant's file. SQLite does not promise
 * that. Returns false if the disk has no space for the test.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function checkGuard(scratch: string): boolean {
  const path = `${scratch}/guard.sqlite`;
  let fault: string | undefined;
  let cause: unknown;
  try {
    fault = faultOf(path);
  } catch (error) {
    if (isFlotillaError(error, 'StorageFull') || isFull(error) || (isFlotillaError(error) && isFull(error.cause)))
      return false;
    [fault, cause] = [toFlotillaError(error).message, error];
  } finally {
    for (const each of [path, `${path}-wal`, `${path}-journal`]) removeFile(each);
  }
  if (fault === undefined) return true;
  const reason =
    'tenants need a local file system with hard links, on which an open file can be removed, as on Linux or macOS. ' +
    `A test in ${scratch} has failed: ${fault}`;
  throw invalidConfig('folder', reason, { cause });
}

function isFull(error: unknown): boolean {
  return resultCodeOf(error) === SQLITE_FULL;
}

function faultOf(path: string): string | undefined {
  const database = openNative(path);
  try {
    database.exec(
      'PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; CREATE TABLE t (a)',
    );
  } finally {
    database.close();
  }
  const before = readFileSync(path);
  {
    using scratch = new ScratchConnection(path, `${path}-link`, 1_000);
    scratch.connection.own('INSERT INTO t VALUES (zeroblob(20000))');
    if (scratch.takeCommitted() === undefined) return 'a commit cannot be read from its WAL';
  }
  return equals(readFileSync(path), before) ? undefined : 'SQLite has written uncommitted data into the file';
}
