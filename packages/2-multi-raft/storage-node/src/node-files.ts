import { invalidArgument } from '@flotilla/errors/internal';
import { requireSupportedDeno } from '@flotilla/runtime/internal';
import { constants } from 'node:fs';
import { readdir, rename, unlink } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { Durability, FileHandle, Files, FolderLock, OpenOptions } from '@flotilla/storage';
import { BlockingWrites } from './blocking-writes.js';
import { DATA_SYNC_FLAG, isDataSyncReal } from './data-sync-flag.js';
import { lockFolder } from './folder-lock.js';
import { makeFolders } from './make-folders.js';
import { codeOf, storageError } from './node-error.js';
import { NodeFileHandle, type WriteChoice } from './node-file-handle.js';
import { openFile } from './open-file.js';
import { retried } from './retry.js';
import { syncFolder } from './sync-folder.js';

const FILE_MODE = 0o600;
/** Deno writes at a position on the event loop in any case. Its asynchronous call would only delay the sync. */
const BEFORE_A_SYNC: WriteChoice | undefined =
  'Deno' in globalThis ? { admit: () => true, took: () => undefined } : undefined;

/** Options for `nodeFiles`. */
export interface NodeFilesOptions {
  /** What data on this disk survives. Default `power`, which the caller must verify. */
  readonly durability?: Durability;
  /** `flag` (default): use O_DSYNC if the kernel confirms it. `sync`: sync after each write. */
  readonly dataSync?: 'flag' | 'sync' | undefined;
  /**
   * Makes small O_DSYNC writes on the event loop while they take less than 1 ms on average (default false). That is
   * faster, but a disk that suddenly hangs then stops the whole process until it answers.
   */
  readonly blockingWrites?: boolean;
}

/** The file system of Node and Deno, restricted to one folder. */
export function nodeFiles(root: string, options: NodeFilesOptions = {}): Files {
  requireSupportedDeno();
  return new NodeFiles(root, options);
}

class NodeFiles implements Files {
  readonly durability: Durability;
  readonly #root: string;
  readonly #blocking: BlockingWrites | undefined;
  /** Whether O_DSYNC works here; undefined: not checked yet. */
  #isFlagReal: Promise<boolean> | undefined;

  constructor(root: string, options: NodeFilesOptions) {
    this.durability = options.durability ?? 'power';
    this.#root = resolve(root);
    this.#blocking = options.blockingWrites === true ? new BlockingWrites() : undefined;
    if (options.dataSync === 'sync') this.#isFlagReal = Promise.resolve(false);
  }

  async open(path: string, options: OpenOptions = {}): Promise<FileHandle> {
    const full = this.#full(path);
    const flags = constants.O_RDWR | (options.create === true ? constants.O_CREAT : 0);
    try {
      const openWith = (all: number): ReturnType<typeof openFile> =>
        retried('open', () => openFile(full, all, FILE_MODE));
      if (options.dataSync !== true) return new NodeFileHandle(full, await openWith(flags), false);
      const handle = await openWith(flags | DATA_SYNC_FLAG);
      this.#isFlagReal ??= isDataSyncReal(full);
      const isFlagReal = await this.#isFlagReal;
      return new NodeFileHandle(full, handle, !isFlagReal, isFlagReal ? this.#blocking : BEFORE_A_SYNC);
    } catch (error) {
      throw storageError('open', full, error);
    }
  }

  async list(folder: string): Promise<readonly string[]> {
    const full = this.#full(folder);
    try {
      const names = await retried('other', () => readdir(full));
      return names.sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return [];
      throw storageError('list', full, error);
    }
  }

  async makeFolder(folder: string): Promise<void> {
    const full = this.#full(folder);
    try {
      const first = await retried('other', () => makeFolders(full));
      if (first === undefined) return;
      for (let made = full; made.length >= first.length; made = dirname(made)) await syncFolder(dirname(made));
    } catch (error) {
      throw storageError('makeFolder', full, error);
    }
  }

  async rename(from: string, to: string): Promise<void> {
    const full = this.#full(from);
    try {
      await retried('names', () => rename(full, this.#full(to)));
    } catch (error) {
      throw storageError('rename', full, error);
    }
  }

  async remove(path: string): Promise<void> {
    const full = this.#full(path);
    try {
      await retried('names', () => unlink(full));
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw storageError('remove', full, error);
    }
  }

  async syncFolder(folder: string): Promise<void> {
    const full = this.#full(folder);
    try {
      await syncFolder(full);
    } catch (error) {
      throw storageError('syncFolder', full, error);
    }
  }

  async lock(folder: string): Promise<FolderLock> {
    const full = this.#full(folder);
    try {
      return await retried('other', () => lockFolder(full));
    } catch (error) {
      throw storageError('lock', full, error);
    }
  }

  #full(path: string): string {
    if (path.split('/').includes('..')) {
      throw invalidArgument('path', 'must stay within the root folder', {
        message: `path: ${path} leaves ${this.#root}`,
      });
    }
    return join(this.#root, path);
  }
}
