import { DatabaseSync } from 'node:sqlite';
import { FlotillaError } from 'flotilla/parts';

const SQLITE_FULL = 13;

/** Opens a database that syncs each commit, and that no second process can open. */
export function openDatabase(path: string): DatabaseSync {
  const db = new DatabaseSync(path);
  try {
    db.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL');
    return db;
  } catch (error) {
    db.close();
    throw error;
  }
}

/** Runs `work` in one transaction. A node waits while its storage is full, and stops after any other error. */
export function inTransaction(db: DatabaseSync, work: () => void): void {
  try {
    db.exec('BEGIN');
    work();
    db.exec('COMMIT');
  } catch (cause) {
    try {
      db.exec('ROLLBACK');
    } catch {
      // After some errors, SQLite has rolled back by itself.
    }
    const { errcode, message } = cause as Error & { errcode?: number };
    if (errcode !== SQLITE_FULL) throw storageFailed(message, cause);
    throw new FlotillaError('StorageFull', { message, details: { path: 'SQLite' }, outcome: 'definite', cause });
  }
}

export function storageFailed(message: string, cause?: unknown): Error {
  return new FlotillaError('StorageFailed', { message, details: { operation: 'write', path: 'SQLite' }, cause });
}
