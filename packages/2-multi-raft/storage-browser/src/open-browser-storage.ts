import { checkUnknownOptions } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Runtime } from '@flotilla/runtime';
import type { LogEngine, NodeStorage } from '@flotilla/storage';
import { type DatabaseUse, StrictDatabase } from './database/strict-database.js';
import type { WebLock } from './database/web-lock.js';
import { storageIn } from './database-storage.js';
import { IndexedDbLogEngine } from './log/indexed-db-log-engine.js';
import { openOpfsLog } from './opfs/open-opfs-log.js';

/** The log in the origin's private file system. Faster, but only available in a dedicated worker. */
export interface OpfsOptions {
  readonly kind: 'opfs';
  /** Number of files in the pool, all created at the start (default 64). A log that needs more is full. */
  readonly poolFiles?: number;
  /** Size of a segment in bytes (default 4 MiB). */
  readonly segmentBytes?: number;
  /**
   * How old the files must be before their names are considered durable (default 60,000 ms). Until then, the log is
   * also written to IndexedDB. This is an estimate of how the system below the browser behaves; it wrote the names back
   * within 34 s where it was measured.
   */
  readonly ageMs?: number;
}

/** The log in IndexedDB, for windows and all kinds of workers. */
export interface IndexedDbOptions {
  readonly kind: 'indexeddb';
  /** Log size at which compaction is considered, in bytes (default 4 MiB). */
  readonly compactFromBytes?: number;
}

/** Options for `openBrowserStorage`. */
export interface OpenBrowserStorageOptions {
  /** Name of the database. Each node needs its own. */
  readonly name: string;
  /** Default: the system's runtime. */
  readonly runtime?: Pick<Runtime, 'now' | 'randomBytes' | 'setTimer'>;
  /** Where the log is stored (default IndexedDB). An existing database keeps its kind. */
  readonly log?: IndexedDbOptions | OpfsOptions;
}

const POOL_FILES_DEFAULT = 64;
const SEGMENT_BYTES_DEFAULT = 4 * 1024 * 1024;
const AGE_MS_DEFAULT = 60_000;

/**
 * Opens the storage of one node in this browser. Snapshots and catalog are in one strict IndexedDB database. The log is
 * there too, or in the origin's private file system. Only one page or worker can use it at a time. `durability` is
 * `power` in Chromium, where it was measured, and `process` elsewhere.
 *
 * @throws StorageLocked, StorageCorrupt, IncompatibleVersion, StorageFull, StorageFailed
 */
export async function openBrowserStorage(options: OpenBrowserStorageOptions): Promise<NodeStorage> {
  const refused = /^(kind|opfs|readonly|encrypt.*)$/;
  checkUnknownOptions(options, { call: 'openBrowserStorage', names: ['name', 'runtime', 'log'], refused });
  const { name, runtime = systemRuntime } = options;
  const database = await StrictDatabase.open(name, runtime);
  const openLog = async (worker: number): Promise<LogEngine> => {
    const { log = { kind: 'indexeddb' } } = options;
    if (log.kind === 'indexeddb') return new IndexedDbLogEngine({ ...log, database, worker });
    const { poolFiles = POOL_FILES_DEFAULT, segmentBytes = SEGMENT_BYTES_DEFAULT, ageMs = AGE_MS_DEFAULT } = log;
    return openOpfsLog({ database, worker, runtime, poolFiles, segmentBytes, ageMs });
  };
  return storageIn(database, { runtime, logKind: options.log?.kind ?? 'indexeddb', openLog });
}

/**
 * `openBrowserStorage` for a caller that waits for the lock of the database, or steals it, by itself. The log is always
 * in IndexedDB, so that a page does not download the code for OPFS, which only a worker can use.
 */
export async function openLockedStorage(
  { name, runtime = systemRuntime, log }: OpenBrowserStorageOptions & { readonly log: IndexedDbOptions },
  lock: WebLock,
  use: DatabaseUse,
): Promise<NodeStorage> {
  const database = await StrictDatabase.openLocked(name, lock, use);
  const openLog = async (worker: number): Promise<LogEngine> => new IndexedDbLogEngine({ ...log, database, worker });
  return storageIn(database, { runtime, logKind: log.kind, openLog });
}
