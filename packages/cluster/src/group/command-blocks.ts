import type { Entry } from '@flotilla/raft-core';

const BLOCK_BYTES_MIN = 1_024;
const BLOCK_BYTES_MAX = 65_536;
/** A frame may be this many times as large as the commands that are kept of it. */
const WASTE_MAX = 4;
const NO_BLOCK = new Uint8Array(0);

/**
 * The memory of one log's commands. A command arrives as a view of a whole frame, which holds the commands of other
 * groups too, and a view keeps the frame in memory. Commands whose frames are much larger are copied into blocks of the
 * log's own. A log is cut at its beginning, so blocks become free one after the other.
 */
export class CommandBlocks {
  #block = NO_BLOCK;
  #filled = 0;

  /** The same entries, with commands that keep no large frames. */
  own(entries: readonly Entry[]): readonly Entry[] {
    return isWasteful(entries) ? entries.map((entry) => ({ ...entry, data: this.#copy(entry.data) })) : entries;
  }

  #copy(data: Uint8Array): Uint8Array {
    const { length } = data;
    if (length > BLOCK_BYTES_MAX / 8) return data.slice();
    if (this.#filled + length > this.#block.length) {
      const size = Math.min(BLOCK_BYTES_MAX, Math.max(BLOCK_BYTES_MIN, 2 * this.#block.length, 8 * length));
      this.#block = new Uint8Array(size);
      this.#filled = 0;
    }
    const at = this.#filled;
    this.#filled += length;
    this.#block.set(data, at);
    return this.#block.subarray(at, at + length);
  }
}

function isWasteful(entries: readonly Entry[]): boolean {
  let used = 0;
  let held = 0;
  let frame: ArrayBufferLike | undefined;
  for (const { data } of entries) {
    used += data.length;
    if (data.buffer === frame) continue;
    frame = data.buffer;
    held += frame.byteLength;
  }
  return held > BLOCK_BYTES_MIN && held > WASTE_MAX * used;
}
