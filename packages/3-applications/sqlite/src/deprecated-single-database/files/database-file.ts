import { existsSync, renameSync, rmSync, statSync } from 'node:fs';
import { type FileHandle, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { invalidArgument, invariant, shutdown } from '@flotilla/errors/internal';
import { delay } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { damaged, isDamage } from '@flotilla/sqlite-engine/internal';
import { openFile, storageError } from '@flotilla/storage-node/internal';
import { openDatabase } from '../connection/open-database.js';
import { Replica } from '../replica/replica.js';
import { syncFile, syncFolder, writeDurably } from './durable-files.js';
import { checkFile, FileWorker } from './file-worker.js';
import { writeFirstDatabase } from './first-database.js';
import { keepAside, pruneKept } from './replaced-files.js';

const CHUNK_BYTES = 1_048_576;
/** How often a snapshot looks whether the readers of older commits have ended, in ms. */
const READERS_POLL_MS = 200;

/** The files of a replica's database: opens, syncs, streams, replaces and copies them. */
export class DatabaseFile {
  readonly #folder: string;
  readonly path: string;
  readonly #incoming: string;
  readonly #worker = new FileWorker();
  #replica: Replica | undefined;
  /** It stays open, since closing any descriptor of the file would drop SQLite's locks ("How To Corrupt", 2.2). */
  #reader: FileHandle | undefined;

  constructor(folder: string) {
    this.#folder = folder;
    this.path = join(folder, 'data.sqlite');
    this.#incoming = join(folder, 'temporary-new');
  }

  /** @throws {FlotillaError} Shutdown after `close` */
  get replica(): Replica {
    if (this.#replica === undefined) throw shutdown('the database is closed', { outcome: 'definite' });
    return this.#replica;
  }

  /** Undefined while the database is not open. */
  get openReplica(): Replica | undefined {
    return this.#replica;
  }

  async open(startFrom: string | undefined): Promise<void> {
    await this.#removeTemporary();
    await this.#pruneKept();
    if (!existsSync(this.path)) {
      await writeFirstDatabase(this.#incoming, startFrom);
      this.#moveIn();
    }
    this.#replica = new Replica(openDatabase(this.path));
  }

  /** Changes when SQLite writes to the WAL. `node:sqlite` has no counter for that. */
  walStamp(): string {
    const wal = statSync(`${this.path}-wal`, { throwIfNoEntry: false });
    return `${wal?.mtimeMs} ${wal?.size}`;
  }

  /** Makes the last commit durable, and empties the WAL if no reader needs it. */
  async sync(): Promise<void> {
    try {
      await syncFile(`${this.path}-wal`);
      await this.#worker.merge(this.path);
    } catch (error) {
      throw this.#errorOf('checkpoint', this.path, error);
    }
    await this.#pruneKept();
  }

  /**
   * Streams the last commit, once it is checked. Later commands only write to the WAL, so the file stays as it is until
   * the next `sync`.
   */
  async *read(): AsyncGenerator<Uint8Array, void, undefined> {
    while (!(await this.#worker.merge(this.path))) {
      // An empty chunk lets the caller end the wait.
      yield new Uint8Array(0);
      await delay(systemRuntime, READERS_POLL_MS);
    }
    await checkFile(this.path);
    const reader = (this.#reader ??= await openFile(this.path, 'r'));
    const { size } = await reader.stat();
    for (let at = 0; at < size;) {
      const { buffer, bytesRead } = await reader.read(new Uint8Array(CHUNK_BYTES), 0, CHUNK_BYTES, at);
      invariant(bytesRead > 0, 'the database file does not change during a snapshot');
      at += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  }

  /** Replaces the database, unless the new one is damaged. @throws {FlotillaError} StorageCorrupt */
  async replace(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    try {
      await writeDurably(this.#incoming, chunks);
      // Its sender may run a release that checks nothing.
      await checkFile(this.#incoming, 'that another member has sent');
      const isUnused = this.#replica?.version === 0 && this.#replica.origin === '';
      this.#disconnect();
      if (!isUnused) keepAside(this.path);
      this.#moveIn();
      this.#replica = new Replica(openDatabase(this.path));
      await this.#reader?.close();
      this.#reader = undefined;
    } finally {
      await this.#removeTemporary();
    }
  }

  /** Copies the last commit, and checks the copy. The file appears under its name only when it is complete. */
  async copyTo(path: string): Promise<void> {
    if (existsSync(path)) throw invalidArgument('path', `${path} exists already`);
    const partial = `${path}.${Buffer.from(systemRuntime.randomBytes(4)).toString('hex')}.partial`;
    // A thread of its own, so that checkpoints go on.
    await using worker = new FileWorker();
    try {
      await (await openFile(partial, 'wx', 0o600)).close();
      await worker.copy(this.path, partial);
      await checkFile(partial, this.path);
      await rename(partial, path);
      syncFolder(dirname(path));
    } catch (error) {
      await rm(partial, { force: true });
      throw this.#errorOf('copy', path, error);
    }
  }

  async close(): Promise<void> {
    await this.#worker[Symbol.asyncDispose]();
    this.#disconnect();
    await this.#reader?.close();
  }

  #errorOf(operation: string, path: string, error: unknown): Error {
    return isDamage(error) ? damaged(this.path, (error as Error).message, error) : storageError(operation, path, error);
  }

  async #pruneKept(): Promise<void> {
    try {
      await pruneKept(this.path);
    } catch {
      // An operator may be moving those files. The next checkpoint tries again.
    }
  }

  #disconnect(): void {
    this.#replica?.database.close();
    this.#replica = undefined;
  }

  /** The WAL of another file would corrupt the new one, so it is gone for good before that has its name. */
  #moveIn(): void {
    for (const suffix of ['-wal', '-shm']) rmSync(this.path + suffix, { force: true });
    syncFolder(this.#folder);
    renameSync(this.#incoming, this.path);
    syncFolder(this.#folder);
  }

  async #removeTemporary(): Promise<void> {
    for (const name of await readdir(this.#folder))
      if (name.startsWith('temporary-')) await rm(join(this.#folder, name));
  }
}
