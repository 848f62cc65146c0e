import { check, checkOptions, FUNCTION, record } from '@flotilla/errors/internal';
import type { Catalog } from './catalog.js';
import { DURABILITY, type Durability } from './files.js';
import { OpenLogs } from './log/open-logs.js';
import type { LogEngine } from './log-engine.js';
import type { MachineFolders } from './machine-folders.js';
import type { SnapshotStore } from './snapshot-store.js';

/** The storage of one node. */
export interface NodeStorage extends AsyncDisposable {
  readonly durability: Durability;
  /**
   * Opens the log of a worker. Each log can be opened once. The caller or `close` closes it.
   *
   * @throws InvalidArgument, StorageLocked, StorageCorrupt, StorageFailed
   */
  log(worker: number): Promise<LogEngine>;
  readonly snapshots: SnapshotStore;
  readonly catalog: Catalog;
  /** Needed only for state machines that keep their state on disk. */
  readonly machineFolders?: MachineFolders | undefined;
  /** Closes everything that was opened here, then releases the lock. */
  close(): Promise<void>;
}

/** Options for `assembleStorage`. */
export interface StorageParts {
  /** The durability of the weakest part. */
  readonly durability: Durability;
  /** Opens the log of a worker, without recovering it. A node uses only the log of worker 0. */
  log(worker: number): LogEngine | Promise<LogEngine>;
  readonly snapshots: SnapshotStore;
  /**
   * The catalog holds the node's identity, so it must not outlive the log: a node that remembers its identity but not
   * its votes could elect two leaders in one term. Keep both in one database, or refuse to open a log that is missing.
   */
  readonly catalog: Catalog;
  /** Releases what the parts share, such as a database or a lock. Called once, after all parts were closed. */
  release?(): void | Promise<void>;
}

/**
 * Joins a log, snapshots and a catalog to the storage of a node. Its `close` closes every part, even if one fails, and
 * rejects with the first error.
 *
 * @throws {FlotillaError} InvalidArgument if a part is missing
 */
export function assembleStorage(parts: StorageParts): NodeStorage {
  const given = record('parts', parts);
  check('durability', given['durability'], DURABILITY);
  check('log', given['log'], FUNCTION);
  for (const name of ['snapshots', 'catalog']) check(`${name}.close`, record(name, given[name])['close'], FUNCTION);
  checkOptions(parts, { release: FUNCTION });

  const { durability, snapshots, catalog } = parts;
  const logs = new OpenLogs(async (worker) => parts.log(worker));
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> =>
    (closing ??= closeInOrder([logs, snapshots, catalog, { close: () => parts.release?.() }]));
  return { durability, log: (worker) => logs.open(worker), snapshots, catalog, close, [Symbol.asyncDispose]: close };
}

async function closeInOrder(parts: readonly { close(): void | Promise<void> }[]): Promise<void> {
  const errors: unknown[] = [];
  for (const part of parts) {
    try {
      await part.close();
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
}
