import { bulkCrc32c } from '@flotilla/bytes';
import { notReady } from '@flotilla/errors/internal';
import type { SnapshotMark } from '@flotilla/storage';
import type { PinnedSnapshot } from '../state-machine.js';

/** So much of what was read stays in memory. A broken stream loses at most its window of 1 MiB, and one chunk. */
const KEPT_BYTES = 8 * 1_048_576;

/** What a streamed snapshot says about itself before its first byte. */
export interface StreamedTitle extends SnapshotMark {
  /** Random. Two snapshots at one index differ, since their files are read at different times. */
  readonly id: number;
  /** See `PartialSnapshots`. */
  readonly base: number;
  readonly restoredBytes: number;
}

/**
 * A snapshot that goes from a machine's files to one peer, and needs no space on the sender's disk. It can be read only
 * once, so it keeps its last pieces, from which a broken transfer resumes.
 */
export class StreamedSnapshot {
  readonly title: StreamedTitle;
  /** The size and the CRC32C of all that was read so far. */
  size = 0;
  checksum = 0;
  /** False once a read has failed, or the peer has asked for bytes that are no longer kept. */
  isReadable = true;
  readonly #pinned: PinnedSnapshot;
  readonly #pieces: AsyncIterator<Uint8Array>;
  readonly #kept: { readonly offset: number; readonly bytes: Uint8Array }[] = [];

  constructor(title: StreamedTitle, pinned: PinnedSnapshot) {
    this.title = title;
    this.#pinned = pinned;
    this.#pieces = pinned.read()[Symbol.asyncIterator]();
  }

  /** Streams the content from `offset` on. Make one call at a time. */
  async *read(offset: number): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      if (offset < (this.#kept[0]?.offset ?? 0)) throw cannotResume(offset);
      let position = offset;
      do {
        for (const piece of this.#kept) {
          if (position >= piece.offset + piece.bytes.length) continue;
          yield piece.bytes.subarray(position - piece.offset);
          position = piece.offset + piece.bytes.length;
        }
      } while (await this.#readPiece());
      if (position > this.size) throw cannotResume(offset);
    } catch (error) {
      this.isReadable = false;
      throw error;
    }
  }

  /** Resolves to false at the end. */
  async #readPiece(): Promise<boolean> {
    const next = await this.#pieces.next();
    if (next.done === true) return false;
    while (this.size - (this.#kept[1]?.offset ?? Infinity) >= KEPT_BYTES) this.#kept.shift();
    // The machine may reuse its buffer.
    this.#kept.push({ offset: this.size, bytes: new Uint8Array(next.value) });
    this.checksum = bulkCrc32c(next.value, this.checksum);
    this.size += next.value.length;
    return true;
  }

  /** Closes the files that it reads, and releases the pin. Call it once, while no read is running. */
  async release(): Promise<void> {
    try {
      await this.#pieces.return?.();
    } finally {
      this.#pinned.release();
    }
  }
}

function cannotResume(offset: number): Error {
  return notReady(`the transfer cannot resume at byte ${offset}, so it begins again`);
}
