import { bulkCrc32c } from '@flotilla/bytes';
import { type FileHandle, readAhead, readInto, SECTOR_BYTES } from '../files.js';
import { corrupt } from '../storage-errors.js';
import {
  decodeProgress,
  decodeSnapshotHeader,
  encodeProgress,
  encodeSnapshotHeader,
  snapshotHeaderBytes,
  type SnapshotProgress,
  type SnapshotTitle,
} from './snapshot-format.js';

const PIECE_BYTES = 256 * 1024;

/** An open snapshot file, complete or partial: its title and the positions of its parts. */
export class SnapshotFile {
  readonly handle: FileHandle;
  readonly title: SnapshotTitle;
  readonly #headerBytes: number;

  private constructor(handle: FileHandle, title: SnapshotTitle, headerBytes: number) {
    this.handle = handle;
    this.title = title;
    this.#headerBytes = headerBytes;
  }

  /** Position of the first byte of content. */
  get contentAt(): number {
    return this.#headerBytes + 2 * SECTOR_BYTES;
  }

  /** Writes the header into an empty file. */
  static async begin(handle: FileHandle, title: SnapshotTitle): Promise<SnapshotFile> {
    const header = encodeSnapshotHeader(title);
    await handle.writeAt(0, header);
    return new SnapshotFile(handle, title, header.length);
  }

  /** Reads the header. @throws StorageCorrupt, IncompatibleVersion, StorageFailed */
  static async read(handle: FileHandle): Promise<SnapshotFile> {
    const sector = await readRange(handle, 0, SECTOR_BYTES);
    const headerBytes = snapshotHeaderBytes(sector, handle.path);
    const header = await readRange(handle, 0, headerBytes);
    if (header.length < headerBytes) throw corrupt(handle.path, header.length, 'truncated header');
    return new SnapshotFile(handle, decodeSnapshotHeader(header, handle.path), headerBytes);
  }

  /** The valid progress sectors, the current one first. */
  async progress(): Promise<SnapshotProgress[]> {
    const found: SnapshotProgress[] = [];
    for (let slot = 0; slot < 2; slot++) {
      const progress = decodeProgress(
        await readRange(this.handle, this.#headerBytes + slot * SECTOR_BYTES, SECTOR_BYTES),
      );
      if (progress !== undefined) found.push(progress);
    }
    return found.sort((a, b) => b.turn - a.turn);
  }

  /** The progress of a committed file. @throws StorageCorrupt */
  async completed(): Promise<SnapshotProgress> {
    const [progress] = await this.progress();
    if (progress === undefined || !progress.isComplete) {
      throw corrupt(this.handle.path, this.#headerBytes, 'the completion marker is missing');
    }
    const size = await this.handle.size();
    if (size < this.contentAt + progress.size) {
      throw corrupt(this.handle.path, size, `expected a size of ${this.contentAt + progress.size} bytes`);
    }
    return progress;
  }

  /** Writes one of the two progress sectors, alternately. */
  async writeProgress(progress: SnapshotProgress): Promise<void> {
    await this.handle.writeAt(this.#headerBytes + (progress.turn % 2) * SECTOR_BYTES, encodeProgress(progress));
  }

  /** The first `size` bytes of content, in new arrays unless `reuse` is set. Ends early if the file does. */
  async *content(size: number, reuse: boolean): AsyncGenerator<Uint8Array, void, undefined> {
    // The caller holds one buffer while the other is filled.
    const shared: Uint8Array[] = [];
    const pieces = readAhead({ count: Math.ceil(size / PIECE_BYTES), ahead: 1 }, (at) => {
      const length = Math.min(PIECE_BYTES, size - at * PIECE_BYTES);
      const target = reuse ? (shared[at % 2] ??= new Uint8Array(length)) : new Uint8Array(length);
      return readInto(this.handle, this.contentAt + at * PIECE_BYTES, target.subarray(0, length));
    });
    for await (const piece of pieces) {
      if (piece.length === 0) return;
      yield piece;
    }
  }

  /** CRC32C of the first `size` bytes of content; undefined if there are fewer. */
  async checksumOf(size: number): Promise<number | undefined> {
    let checksum = 0;
    let length = 0;
    for await (const piece of this.content(size, true)) {
      checksum = bulkCrc32c(piece, checksum);
      length += piece.length;
    }
    return length === size ? checksum : undefined;
  }
}

/** Reads a range; returns fewer bytes at the end of the file. */
function readRange(handle: FileHandle, position: number, length: number): Promise<Uint8Array> {
  return readInto(handle, position, new Uint8Array(length));
}
