// Reads what a connection has committed from its write-ahead log (sqlite.org/fileformat2.html, section 4.1).
import type { DiskFile } from '@flotilla/storage/internal';
import { PAGE_BYTES } from '@flotilla/tenants/internal';

export const WAL_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;
const FRAME_BYTES = FRAME_HEADER_BYTES + PAGE_BYTES;
/** A page's number times this, plus its frame, is still an exact number for any file that SQLite can have. */
const FRAMES_MAX = 2 ** 25;

const BLOCK = new Uint8Array(64 * FRAME_BYTES);
const BLOCK_VIEW = new DataView(BLOCK.buffer);

/** What the transactions since some point have written, taken together. */
export interface Committed {
  /** The size of the database after the last one. */
  readonly pages: number;
  /** Ascending. */
  readonly written: Float64Array;
  /** Fills a page with the last content of `written[at]`. */
  readonly readWritten: (at: number, target: Uint8Array) => void;
  /** Where the next transaction will begin. */
  readonly end: number;
}

/**
 * Undefined if nothing was committed from `start` on. Frames behind the last commit are left from a transaction that
 * was undone. The log is never checkpointed, and so never begins anew.
 */
export function committedSince(wal: DiskFile, start: number): Committed | undefined {
  const frames: number[] = [];
  let [committed, pages] = [0, 0];
  for (let read = BLOCK.length; read === BLOCK.length;) {
    read = wal.read(start + frames.length * FRAME_BYTES, BLOCK);
    for (let at = 0; at + FRAME_BYTES <= read; at += FRAME_BYTES) {
      frames.push(BLOCK_VIEW.getUint32(at) * FRAMES_MAX + frames.length);
      const size = BLOCK_VIEW.getUint32(at + 4);
      if (size !== 0) [committed, pages] = [frames.length, size];
    }
  }
  if (committed === 0) return undefined;
  frames.length = committed;
  const pageOf = (frame: number): number => Math.floor(frame / FRAMES_MAX);
  const last = Float64Array.from(frames)
    .sort()
    .filter((frame, at, all) => pageOf(frame) <= pages && pageOf(frame) !== pageOf(all[at + 1] ?? 0));
  return {
    pages,
    written: last.map(pageOf),
    readWritten: (at, target) =>
      void wal.read(start + ((last[at] as number) % FRAMES_MAX) * FRAME_BYTES + FRAME_HEADER_BYTES, target),
    end: start + committed * FRAME_BYTES,
  };
}
