import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import type { Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { NodeStorage } from './assemble-storage.js';
import type { Catalog } from './catalog.js';
import type { Files } from './files.js';
import type { LogEngine } from './log-engine.js';
import { FileLogEngine } from './segmented-log/file-log-engine.js';
import { openStorageFolder } from './storage-folder.js';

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
  return openStorageFolder({
    files,
    runtime,
    folder,
    log: (worker, identity) => openLog({ ...options, folder }, `log-${worker}`, identity),
  });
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
