import {
  closeSync,
  constants,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  unlinkSync,
  writeSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { DiskFile, TenantDisk } from '@flotilla/storage/internal';
import { diskSpaceOf } from './disk-space.js';
import { codeOf, storageError } from './node-error.js';

const FILE_MODE = 0o600;
const FOLDER_MODE = 0o700;

/** The files of tenants on Node and Deno. @param folder Any on their disk */
export function nodeDisk(folder: string, sync: TenantDisk['sync']): TenantDisk {
  return {
    open: openToRead,
    create: openToWrite,
    remove: removeFile,
    rename: (from, to) => inFolder(to, () => renameSync(from, to)),
    list: (path) => unlessMissing('list', path, () => readdirSync(path)) ?? [],
    removeFolder: (path) =>
      rm(path, { recursive: true, force: true }).catch((error: unknown) => {
        throw storageError('remove', path, error);
      }),
    sync,
    freeBytes: async () => (await diskSpaceOf(folder))?.freeBytes,
  };
}

/** Undefined if there is no such file. */
export function openToRead(path: string): DiskFile | undefined {
  return unlessMissing('open', path, () => new NodeFile(path, openSync(path, 'r')));
}

/** Creates the file and its folders if they are missing. */
export function openToWrite(path: string): DiskFile {
  return new NodeFile(
    path,
    inFolder(path, () => openSync(path, constants.O_RDWR | constants.O_CREAT, FILE_MODE)),
  );
}

export function removeFile(path: string): void {
  unlessMissing('remove', path, () => unlinkSync(path));
}

class NodeFile implements DiskFile {
  readonly #path: string;
  readonly #descriptor: number;

  constructor(path: string, descriptor: number) {
    this.#path = path;
    this.#descriptor = descriptor;
  }

  get size(): number {
    return onDisk('measure', this.#path, () => fstatSync(this.#descriptor).size);
  }

  read(position: number, target: Uint8Array): number {
    // A regular file gives less than was asked only at its end, and checksums would tell otherwise.
    return onDisk('read', this.#path, () => readSync(this.#descriptor, target, 0, target.length, position));
  }

  write(position: number, bytes: Uint8Array): void {
    onDisk('write', this.#path, () => {
      for (let done = 0; done < bytes.length;)
        done += writeSync(this.#descriptor, bytes, done, bytes.length - done, position + done);
    });
  }

  resize(size: number): void {
    onDisk('resize', this.#path, () => ftruncateSync(this.#descriptor, size));
  }

  [Symbol.dispose](): void {
    onDisk('close', this.#path, () => closeSync(this.#descriptor));
  }
}

/** @throws {FlotillaError} StorageFull, StorageFailed */
export function onDisk<T>(operation: string, path: string, call: () => T): T {
  try {
    return call();
  } catch (error) {
    throw storageError(operation, path, error);
  }
}

function unlessMissing<T>(operation: string, path: string, call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw storageError(operation, path, error);
  }
}

/** The folder is there nearly always, so it is made only after a first attempt. */
function inFolder<T>(path: string, call: () => T): T {
  try {
    return call();
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw storageError('create', path, error);
  }
  return onDisk('create', path, () => {
    mkdirSync(dirname(path), { recursive: true, mode: FOLDER_MODE });
    return call();
  });
}
