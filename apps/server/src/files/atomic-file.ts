import { type FileHandle, link, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import { nodeFiles } from '@flotilla/storage-node';
import { openFile, storageError } from '@flotilla/storage-node/internal';

/** Only the owner may read it: it holds data. */
const MODE = 0o600;

/**
 * A large file that is written aside and gets its name once it is whole and durable. Disposing of it before that leaves
 * nothing.
 */
export class AtomicFile implements AsyncDisposable {
  readonly path: string;
  readonly #aside: string;
  readonly #overwrite: boolean;
  readonly #file: FileHandle;
  #length = 0;

  private constructor(path: string, aside: string, overwrite: boolean, file: FileHandle) {
    this.path = path;
    this.#aside = aside;
    this.#overwrite = overwrite;
    this.#file = file;
  }

  /**
   * @throws InvalidArgument where the file exists and is not to be overwritten; the system's error if it cannot be
   * created
   */
  static async create(path: string, overwrite: boolean): Promise<AtomicFile> {
    const full = resolve(path);
    if (!overwrite && (await isThere(full))) throw exists(full);
    const aside = join(dirname(full), `.${basename(full)}.${process.pid}.new`);
    return new AtomicFile(full, aside, overwrite, await openFile(aside, 'w', MODE));
  }

  /** Appends. @throws StorageFull, StorageFailed */
  async write(bytes: Uint8Array): Promise<void> {
    await storing('write', this.path, async () => {
      for (let at = 0; at < bytes.length;) {
        const { bytesWritten } = await this.#file.write(bytes, at, bytes.length - at, this.#length + at);
        at += bytesWritten;
      }
    });
    this.#length += bytes.length;
  }

  /** Drops what is behind the first `length` bytes. */
  async cut(length: number): Promise<void> {
    await storing('truncate', this.path, () => this.#file.truncate(length));
    this.#length = length;
  }

  /** Gives the complete file its final name. @throws as `create` if that name was taken meanwhile */
  async publish(): Promise<void> {
    await storing('sync', this.path, () => this.#file.sync());
    await this.#file.close();
    await storing('rename', this.path, async () => {
      if (this.#overwrite || !(await this.#linked())) await rename(this.#aside, this.path);
    });
    await nodeFiles(dirname(this.path)).syncFolder('.');
  }

  /** Gives the file its name without replacing one; false where the file system has no links. */
  async #linked(): Promise<boolean> {
    try {
      await link(this.#aside, this.path);
      await rm(this.#aside);
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EEXIST' || (await isThere(this.path))) throw exists(this.path);
      return false;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#file.close();
    await rm(this.#aside, { force: true });
  }
}

async function storing<T>(operation: string, path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw storageError(operation, path, error);
  }
}

async function isThere(path: string): Promise<boolean> {
  return await stat(path).then(
    () => true,
    () => false,
  );
}

function exists(path: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument('file', `${path} exists; nothing was written. Give another name, or --overwrite`);
}
