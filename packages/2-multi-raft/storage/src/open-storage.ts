import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import type { Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { assembleStorage, type NodeStorage } from './assemble-storage.js';
import type { Catalog } from './catalog.js';
import { FileCatalog } from './catalog/file-catalog.js';
import type { Files } from './files.js';
import type { LogEngine } from './log-engine.js';
import { FileLogEngine } from './segmented-log/file-log-engine.js';
import { FileSnapshotStore } from './snapshots/file-snapshot-store.js';
import { corrupt } from './storage-errors.js';

const CATALOG_SAVED = 'catalog';
const LOG_NAME = /^log-\d+$/;

/** Options for `openStorage`. */
export interface OpenStorageOptions {
  readonly files: Files;
  /** Default: the system's runtime. */
  readonly runtime?: Pick<Runtime, 'now' | 'randomBytes'>;
  /** The folder for everything; by default the root of `files`. */
  readonly folder?: string;
  /** See {@link FileLogEngineOptions.segmentBytes}. */
  readonly segmentBytes?: number | undefined;
}

/**
 * Opens the storage of one node in one folder, and locks the folder:
 *
 * - `catalog/`, `snapshots/` and `log-<worker>/` contain the respective parts.
 * - `identity/` records which parts were ever created here. A part that is missing later, or comes from another node,
 *   is refused as StorageCorrupt: a node whose log was wiped must not vote under its old identity.
 *
 * @throws StorageLocked, StorageCorrupt, IncompatibleVersion, StorageFailed
 */
export async function openStorage(options: OpenStorageOptions): Promise<NodeStorage> {
  const { files, runtime = systemRuntime } = options;
  const folder = options.folder ?? '.';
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
      log: (worker) => openLog({ ...options, folder }, `log-${worker}`, identity),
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

/** Opens the log with the id that `identity` has for it, or records the id of a new log there. */
async function openLog(
  { files, folder, runtime = systemRuntime, segmentBytes }: OpenStorageOptions & { readonly folder: string },
  name: string,
  identity: Catalog,
): Promise<LogEngine> {
  const id = (await identity.load()).get(name);
  const options = { files, folder: `${folder}/${name}`, runtime, segmentBytes };
  if (id !== undefined) return FileLogEngine.open({ ...options, logId: utf8Decode(id) });
  return FileLogEngine.open({ ...options, onLogId: (logId) => identity.save(new Map([[name, utf8Encode(logId)]])) });
}
