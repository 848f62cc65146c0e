import { checkUnknownOptions } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { get } from 'idb-keyval';
import type { Runtime } from '@flotilla/runtime';
import { type LogEngine, type NodeStorage, openStorage } from '@flotilla/storage';
import { corrupt, failed, OpenLogs } from '@flotilla/storage/internal/engine';
import { type DatabaseUse, StrictDatabase } from './database/strict-database.js';
import type { WebLock } from './database/web-lock.js';
import { ChunkContents } from './files/chunk-contents.js';
import { DatabaseFiles } from './files/database-files.js';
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
  return storageIn(await StrictDatabase.open(name, runtime), options);
}

/** `openBrowserStorage` for a caller that waits for the lock of the database, or steals it, by itself. */
export async function openLockedStorage(
  options: OpenBrowserStorageOptions,
  lock: WebLock,
  use: DatabaseUse,
): Promise<NodeStorage> {
  return storageIn(await StrictDatabase.openLocked(options.name, lock, use), options);
}

async function storageIn(database: StrictDatabase, options: OpenBrowserStorageOptions): Promise<NodeStorage> {
  const { runtime = systemRuntime } = options;
  try {
    const files = await DatabaseFiles.open(database, { tree: 'files', contents: new ChunkContents(database) });
    return new BrowserStorage(database, await openStorage({ files, runtime }), options);
  } catch (error) {
    await database.close();
    throw error;
  }
}

/** The kind of a log that exists. If it is missing later, data was lost. */
type Begun = 'indexeddb' | 'opfs';

class BrowserStorage implements NodeStorage {
  readonly durability: NodeStorage['durability'];
  readonly snapshots: NodeStorage['snapshots'];
  readonly catalog: NodeStorage['catalog'];
  readonly #database: StrictDatabase;
  readonly #files: NodeStorage;
  readonly #options: OpenBrowserStorageOptions;
  readonly #logs = new OpenLogs((worker) => this.#openLog(worker));
  #closed: Promise<void> | undefined;

  constructor(database: StrictDatabase, files: NodeStorage, options: OpenBrowserStorageOptions) {
    this.#database = database;
    this.#files = files;
    this.#options = options;
    this.durability = database.durability;
    this.snapshots = files.snapshots;
    this.catalog = files.catalog;
  }

  log(worker: number): Promise<LogEngine> {
    return this.#logs.open(worker);
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Records next to the catalog which logs exist, so that a missing log is not mistaken for a new one. */
  async #begin(worker: number, path: string): Promise<void> {
    const kind: Begun = this.#options.log?.kind ?? 'indexeddb';
    const begun = await get<Begun>(['begun', worker], this.#database.store);
    const head = await get<Begun>(['head', worker], this.#database.store);
    if (begun !== head) throw corrupt(path, 0, 'the log is missing, but existed before');
    if (begun === kind) return;
    if (begun !== undefined) throw failed('open', path, `the existing log is of kind ${begun}, not ${kind}`);
    await this.#database.write(path, (store) => {
      store.put(kind, ['begun', worker]);
      store.put(kind, ['head', worker]);
    });
  }

  async #openLog(worker: number): Promise<LogEngine> {
    await this.#begin(worker, `${this.#database.name}/log-${worker}`);
    const { log = { kind: 'indexeddb' }, runtime = systemRuntime } = this.#options;
    const database = this.#database;
    if (log.kind === 'indexeddb') return new IndexedDbLogEngine({ ...log, database, worker });
    const { poolFiles = POOL_FILES_DEFAULT, segmentBytes = SEGMENT_BYTES_DEFAULT, ageMs = AGE_MS_DEFAULT } = log;
    return openOpfsLog({ database, worker, runtime, poolFiles, segmentBytes, ageMs });
  }

  async #close(): Promise<void> {
    try {
      await this.#logs.close();
      await this.#files.close();
    } finally {
      await this.#database.close();
    }
  }
}
