import { utf8Encode } from '@flotilla/bytes/internal';
import type { Runtime } from '@flotilla/runtime';
import { assembleStorage, type NodeStorage } from './assemble-storage.js';
import type { Catalog } from './catalog.js';
import { FileCatalog } from './catalog/file-catalog.js';
import type { Files } from './files.js';
import type { LogEngine } from './log-engine.js';
import { FileSnapshotStore } from './snapshots/file-snapshot-store.js';
import { corrupt } from './storage-errors.js';

const CATALOG_SAVED = 'catalog';
const LOG_NAME = /^log-\d+$/;

/** Options for `openStorageFolder`. */
interface StorageFolderOptions {
  readonly files: Files;
  readonly runtime: Pick<Runtime, 'now' | 'randomBytes'>;
  readonly folder: string;
  /** Opens the log of a worker. It may record the log in `identity`, as `log-<worker>`. */
  readonly log: (worker: number, identity: Catalog) => Promise<LogEngine>;
}

/**
 * Locks a folder, and opens the identity, the catalog and the snapshots in it. The caller brings the log, so that a
 * page whose log is in IndexedDB does not download the log in files.
 *
 * @throws StorageLocked, StorageCorrupt, IncompatibleVersion, StorageFailed
 */
export async function openStorageFolder({ files, runtime, folder, log }: StorageFolderOptions): Promise<NodeStorage> {
  await files.makeFolder(folder);
  const lock = await files.lock(folder);
  try {
    const identity = await FileCatalog.open({ files, folder: `${folder}/identity` });
    const known = await identity.load();
    checkNames(known.keys(), `${folder}/identity/catalog`);
    const catalog = await FileCatalog.open({
      files,
      folder: `${folder}/catalog`,
      mustExist: known.has(CATALOG_SAVED),
      onFirstSave: () => identity.save(new Map([[CATALOG_SAVED, utf8Encode('saved')]])),
    });
    const snapshots = await FileSnapshotStore.open({ files, folder: `${folder}/snapshots`, runtime });
    return assembleStorage({
      durability: files.durability,
      log: (worker) => log(worker, identity),
      snapshots,
      catalog,
      async release() {
        try {
          await identity.close();
        } finally {
          await lock.release();
        }
      },
    });
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** Identity and catalog have the same format. If one was copied over the other, the names in it show that. */
function checkNames(names: Iterable<string>, path: string): void {
  for (const name of names) {
    if (name !== CATALOG_SAVED && !LOG_NAME.test(name))
      throw corrupt(path, 0, `unexpected entry '${name}' in the identity file`);
  }
}
