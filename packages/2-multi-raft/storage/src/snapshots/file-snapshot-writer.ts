import { bulkCrc32c } from '@flotilla/bytes';
import type { SnapshotWriter, StoredSnapshot } from '../snapshot-store.js';
import { asStorageError, corrupt, failed } from '../storage-errors.js';
import type { SnapshotProgress } from './snapshot-format.js';
import type { SnapshotFile } from './snapshot-file.js';

/** Content is synced, and progress recorded, at least this often. */
const CHECKPOINT_BYTES = 16 * 1024 * 1024;
/** Content is pushed to the disk in steps of this size, because a write of the log waits for a whole step. */
const FLUSH_BYTES = 2 * 1024 * 1024;

/** The part of the store that the writer needs. */
export interface SnapshotWriterHost {
  /** Durably gives the synced file its final name. */
  publish(snapshot: StoredSnapshot): Promise<void>;
  /** Called when the writer is done, with what became of its file. */
  release(outcome: 'published' | 'kept' | 'dropped'): Promise<void>;
}

/** Writes the content of one snapshot file. */
export class FileSnapshotWriter implements SnapshotWriter {
  readonly #file: SnapshotFile;
  readonly #host: SnapshotWriterHost;
  #offset: number;
  #checksum: number;
  #turn: number;
  #uncheckedBytes = 0;
  #unflushedBytes = 0;
  /** Must be awaited before the next sync: the system reports a failure only once. */
  #flushing: Promise<void> | undefined;
  #isDone = false;

  /** @param progress Where to continue; undefined: from the beginning. */
  constructor(file: SnapshotFile, host: SnapshotWriterHost, progress: SnapshotProgress | undefined) {
    this.#file = file;
    this.#host = host;
    this.#offset = progress?.size ?? 0;
    this.#checksum = progress?.checksum ?? 0;
    this.#turn = progress?.turn ?? 0;
  }

  get offset(): number {
    return this.#offset;
  }

  async write(chunk: Uint8Array): Promise<void> {
    this.#checkOpen('write');
    await this.#dropOnFailure('write', async () => {
      const checksum = bulkCrc32c(chunk, this.#checksum);
      await this.#file.handle.writeAt(this.#file.contentAt + this.#offset, chunk);
      this.#checksum = checksum;
      this.#offset += chunk.length;
      this.#uncheckedBytes += chunk.length;
      this.#unflushedBytes += chunk.length;
      if (this.#uncheckedBytes >= CHECKPOINT_BYTES) await this.#checkpoint();
      else if (this.#unflushedBytes >= FLUSH_BYTES) await this.#startFlush();
    });
  }

  async commit(expected?: { readonly size: number; readonly checksum: number }): Promise<StoredSnapshot> {
    this.#checkOpen('commit');
    const { title, handle } = this.#file;
    const snapshot: StoredSnapshot = { ...title, size: this.#offset, checksum: this.#checksum };
    await this.#dropOnFailure('commit', async () => {
      if (expected !== undefined && (expected.size !== snapshot.size || expected.checksum !== snapshot.checksum)) {
        throw corrupt(
          handle.path,
          this.#file.contentAt,
          `expected ${expected.size} bytes with checksum ${expected.checksum}, got ${snapshot.size} with ${snapshot.checksum}`,
        );
      }
      await this.#flushing;
      await this.#writeProgress(true);
      await handle.sync();
      await handle.close();
      await this.#host.publish(snapshot);
    });
    this.#isDone = true;
    await this.#host.release('published');
    return snapshot;
  }

  async abort(options: { readonly keep: boolean } = { keep: false }): Promise<void> {
    if (this.#isDone) return;
    if (!options.keep) return this.#drop();
    await this.#dropOnFailure('abort', async () => {
      await this.#checkpoint();
      await this.#file.handle.sync();
      await this.#file.handle.close();
    });
    this.#isDone = true;
    await this.#host.release('kept');
  }

  /**
   * Syncs the content, then records the progress. The record itself need not be durable immediately, since an older one
   * is still correct.
   */
  async #checkpoint(): Promise<void> {
    await this.#flushing;
    await this.#file.handle.sync();
    await this.#writeProgress(false);
    this.#uncheckedBytes = 0;
  }

  /** Syncs while the next chunks are written. */
  async #startFlush(): Promise<void> {
    await this.#flushing;
    this.#unflushedBytes = 0;
    this.#flushing = this.#file.handle.sync();
    this.#flushing.catch(() => undefined);
  }

  async #writeProgress(isComplete: boolean): Promise<void> {
    await this.#file.writeProgress({ turn: ++this.#turn, size: this.#offset, checksum: this.#checksum, isComplete });
  }

  /** Runs `work`, and deletes the partial if it fails: after a failed write or sync, its content is unknown. */
  async #dropOnFailure(operation: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      await this.#drop();
      throw asStorageError(operation, this.#file.handle.path, error);
    }
  }

  async #drop(): Promise<void> {
    this.#isDone = true;
    await this.#flushing?.catch(() => undefined);
    try {
      await this.#file.handle.close();
    } finally {
      await this.#host.release('dropped');
    }
  }

  #checkOpen(operation: string): void {
    if (this.#isDone) throw failed(operation, this.#file.handle.path, 'the writer is closed');
  }
}
