import { IN_MEMORY, openNative } from '../connection/node-sqlite.js';

/** More than its cache, so that SQLite must create the file. */
const SPILL = 'PRAGMA temp_store = FILE; PRAGMA temp.cache_size = 1; CREATE TEMP TABLE t AS SELECT zeroblob(200000)';

/**
 * Gives SQLite a folder for its temporary files if it finds none, as in a container with a read-only root. It needs
 * them to sort, and to undo a statement that changes many rows. They have no names, so none is ever left behind.
 *
 * The setting holds for the whole process (sqlite.org/tempfiles.html#temporary_file_storage_locations).
 */
export function ensureTemporaryFolder(folder: string): void {
  const database = openNative(IN_MEMORY);
  try {
    database.exec(SPILL);
  } catch {
    database.exec(`PRAGMA temp_store_directory = '${folder.replaceAll("'", "''")}'`);
  } finally {
    database.close();
  }
}
