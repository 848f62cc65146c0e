import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isatty } from 'node:tty';
import { type BackupParts, backupParts } from '@flotilla/kv/internal/backup';
import { storageError } from '@flotilla/storage-node/internal';
import { gunzipped } from '../files/gunzipped.js';
import type { ChosenPoint } from './chosen-point.js';
import { openError, transferError, unusable } from './file-errors.js';

type Chunks = AsyncGenerator<Uint8Array, void, undefined>;
type OnBytes = (doneBytes: number, totalBytes: number | undefined) => void;

const STDIN_PATH = /^(-|\/dev\/stdin|\/dev\/fd\/0|\/proc\/self\/fd\/0)$/;
const CHUNK_BYTES = 1_048_576;
const TERMINAL = 'it is a terminal. Redirect a backup into it, or give the name of a file';

/** A backup in a file, a pipe or standard input, with or without gzip; or a point of automatic backups. */
export class BackupInput implements AsyncDisposable {
  readonly #name: string;
  readonly #point: ChosenPoint | undefined;
  /** Undefined for standard input and for a point, until they are spooled. */
  #handle: FileHandle | undefined;
  #isFile: boolean;

  private constructor(name: string, handle: FileHandle | undefined, isFile: boolean, point?: ChosenPoint) {
    this.#point = point;
    this.#name = name;
    this.#handle = handle;
    this.#isFile = isFile;
  }

  /** `-` is standard input. @throws InvalidArgument if the name is unusable; StorageFailed */
  static async open(source: string | ChosenPoint): Promise<BackupInput> {
    if (typeof source !== 'string') return new BackupInput(source.name, undefined, false, source);
    return await BackupInput.#openFile(source);
  }

  static async #openFile(path: string): Promise<BackupInput> {
    if (STDIN_PATH.test(path)) {
      if (isatty(0)) throw unusable('read', 'standard input', TERMINAL);
      return new BackupInput('(standard input)', undefined, false);
    }
    let handle: FileHandle | undefined;
    try {
      handle = await open(path, 'r');
      const found = await handle.stat();
      if (found.isDirectory()) throw unusable('read', path, 'it is a folder. Give the name of a file');
      if (isatty(handle.fd)) throw unusable('read', path, TERMINAL);
      return new BackupInput(path, handle, found.isFile());
    } catch (error) {
      await handle?.close();
      throw openError('read', path, error);
    }
  }

  /**
   * The parts of the backup. Rejects as `backupParts` does, and with StorageFailed.
   *
   * @param spoolFolder Says where a stream or the point of a bucket is copied while it is read, for the next pass
   */
  parts(onBytes: OnBytes, spoolFolder?: () => string): BackupParts {
    const isLocal = this.#isFile || this.#point?.isInBucket === false;
    const read = this.#chunks(onBytes);
    const chunks = isLocal || spoolFolder === undefined ? read : this.#spooled(read, spoolFolder());
    return backupParts(gunzipped(chunks, this.#name), this.#name);
  }

  async *#chunks(onBytes: OnBytes): Chunks {
    if (this.#handle === undefined && this.#point !== undefined)
      return yield* this.#point.bytes({ onProgress: onBytes });
    try {
      if (this.#handle === undefined) return yield* process.stdin;
      const size = this.#isFile ? (await this.#handle.stat()).size : undefined;
      for (let position = 0; ;) {
        const chunk = new Uint8Array(this.#isFile ? CHUNK_BYTES : CHUNK_BYTES / 16);
        const { bytesRead } = await this.#handle.read(chunk, 0, chunk.length, this.#isFile ? position : null);
        if (bytesRead === 0) return;
        position += bytesRead;
        onBytes(position, size);
        yield chunk.subarray(0, bytesRead);
      }
    } catch (error) {
      throw transferError('read', this.#name, error);
    }
  }

  async *#spooled(chunks: Chunks, folder: string): Chunks {
    const path = join(folder, `.backup.${process.pid}`);
    let spool: FileHandle | undefined;
    try {
      spool = await open(path, 'wx+', 0o600);
      // Without a name, it disappears however the process ends.
      await rm(path);
      for await (const chunk of chunks) {
        await spool.writeFile(chunk);
        yield chunk;
      }
      [this.#handle, spool] = [spool, this.#handle];
      this.#isFile = true;
    } catch (error) {
      throw storageError('write', folder, error);
    } finally {
      await spool?.close();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#handle?.close();
  }
}
