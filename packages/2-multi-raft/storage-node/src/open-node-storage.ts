// An old Deno lacks `statfs`, and a named import would fail before `requireSupportedDeno` can say why.
import fs, { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { check, checkUnknownOptions, invalidConfig, record, TEXT } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { type Durability, type NodeStorage, openStorage } from '@flotilla/storage';
import { CONVERSION_ADVICE, hasSingleDatabase } from './migrations/single-database.js';
import { openCopyMark } from './node-copy-mark.js';
import { storageError } from './node-error.js';
import { nodeFiles, type NodeFilesOptions } from './node-files.js';
import { nodeMachineFolders } from './node-machine-folders.js';
import { mayCallStatfs } from './statfs-permission.js';

/** File systems in memory, by their numbers in Linux: tmpfs and ramfs. */
const MEMORY_FILE_SYSTEMS: ReadonlySet<number> = new Set([0x0102_1994, 0x8584_58f6]);

/** Names each part instead of `*`, because the folder may hold other files of a project. */
const GITIGNORE =
  '/.gitignore\n/lock\n/lock.*\n/identity/\n/catalog/\n/log-*/\n/snapshots/\n/machines/group-*/\n/recoveries.log\n';

/** Options for `openNodeStorage`. */
export interface OpenNodeStorageOptions {
  /** The node's own folder, created if missing. */
  readonly folder: string;
  /** Default: the system's runtime. */
  readonly runtime?: Pick<Runtime, 'now' | 'randomBytes'>;
  /** Size of a log segment in bytes, a multiple of 512 (default 16 MiB). */
  readonly segmentBytes?: number;
  /** See {@link NodeFilesOptions.dataSync}. */
  readonly dataSync?: NodeFilesOptions['dataSync'];
  /** See {@link NodeFilesOptions.blockingWrites}. */
  readonly blockingWrites?: boolean;
}

/**
 * Opens the storage of a node in a folder of this computer: log, snapshots and catalog. Only one process can use it at
 * a time.
 *
 * @throws StorageLocked with the folder and, if known, the pid of its owner; StorageCorrupt, IncompatibleVersion,
 * StorageFailed; InvalidConfig if Deno lacks a permission, or if the folder needs `flotilla convert`
 */
export async function openNodeStorage(options: OpenNodeStorageOptions): Promise<NodeStorage> {
  check('folder', record('options', options)['folder'], TEXT);
  const names: (keyof OpenNodeStorageOptions)[] = ['folder', 'runtime', 'segmentBytes', 'dataSync', 'blockingWrites'];
  checkUnknownOptions(options, { call: 'openNodeStorage', names, refused: /^(readonly|encrypt.*)$/ });
  const folder = resolve(options.folder);
  await nodeFiles(folder).makeFolder('.');
  if (await hasSingleDatabase(folder)) {
    const reason = `${folder} holds a single SQLite database, which this release does not run. Nothing was changed`;
    throw invalidConfig('folder', `${reason}. ${CONVERSION_ADVICE}`);
  }
  const files = nodeFiles(folder, {
    durability: await durabilityOf(folder),
    blockingWrites: options.blockingWrites ?? false,
    dataSync: options.dataSync,
  });
  const { runtime = systemRuntime, segmentBytes } = options;
  const storage = await openStorage({ files, runtime, segmentBytes });
  const copyMark = await openCopyMark(folder).catch(async (error: unknown) => {
    await storage.close();
    throw error;
  });
  const catalog = Object.assign(storage.catalog, { copyMark });
  const close = (): Promise<void> => copyMark.close().then(() => storage.close());
  // A node can run without this file, so ignore it if it exists or cannot be written.
  await writeFile(join(folder, '.gitignore'), GITIGNORE, { flag: 'wx', mode: 0o600 }).catch(() => undefined);
  return {
    ...storage,
    machineFolders: nodeMachineFolders(folder, files),
    catalog,
    close,
    [Symbol.asyncDispose]: close,
  };
}

async function durabilityOf(folder: string): Promise<Durability> {
  if (process.platform !== 'linux' || !mayCallStatfs()) return 'power';
  try {
    return MEMORY_FILE_SYSTEMS.has((await fs.statfs(folder)).type) ? 'process' : 'power';
  } catch (error) {
    throw storageError('statfs', folder, error);
  }
}
