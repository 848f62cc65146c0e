import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type Sqlite from 'node:sqlite';
import { isError } from '@flotilla/errors/internal';

const LOCK_FILE = 'lock';
const SQLITE_BUSY = 5;

/** A kernel lock on a folder. */
export interface KernelLock {
  release(): void;
}

/** Databases that hold a lock. Without a reference, garbage collection would close them and release the locks. */
const held = new Set<Sqlite.DatabaseSync>();

/**
 * Takes a kernel lock on a folder. It ends with the process, however the process ends.
 *
 * Neither Node nor Deno offers file locks, but both include SQLite, which uses them on every system: an exclusive
 * transaction on an empty database.
 *
 * @returns `busy` if another process has the lock; undefined if a flag of Node has disabled SQLite
 */
export function takeKernelLock(folder: string): KernelLock | 'busy' | undefined {
  return lockWith(folder, false, 'PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
}

/** Takes the same lock together with other readers, and writes nothing. Undefined also without a lock file. */
export function takeReaderLock(folder: string): KernelLock | 'busy' | undefined {
  if (!existsSync(join(folder, LOCK_FILE))) return undefined;
  return lockWith(folder, true, 'BEGIN; SELECT count(*) FROM sqlite_schema');
}

function lockWith(folder: string, readOnly: boolean, sql: string): KernelLock | 'busy' | undefined {
  const sqlite = process.getBuiltinModule('node:sqlite') as typeof Sqlite | undefined;
  if (sqlite === undefined) return undefined;
  const database = new sqlite.DatabaseSync(join(folder, LOCK_FILE), { readOnly });
  try {
    database.exec(`PRAGMA busy_timeout = 0; ${sql}`);
  } catch (error) {
    database.close();
    if (isBusy(error)) return 'busy';
    throw error;
  }
  held.add(database);
  return {
    release: () => {
      if (held.delete(database)) database.close();
    },
  };
}

function isBusy(error: unknown): boolean {
  if (!isError(error)) return false;
  return ('errcode' in error && error.errcode === SQLITE_BUSY) || error.message.includes('database is locked');
}
