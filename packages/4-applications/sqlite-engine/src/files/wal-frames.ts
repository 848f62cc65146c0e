// Reads what a connection has committed from its write-ahead log (sqlite.org/fileformat2.html, section 4.1).
//
// SQLite writes a frame's header and its page separately, often over the frames of a transaction that was undone. A
// disk may take the first write and refuse the second, and that old page would then reach all replicas. So each frame
// must have the salts of the log, and a checksum that continues those of all frames before it.
import { storageError } from '@flotilla/storage-node/internal';
import type { DiskFile } from '@flotilla/storage/internal';
import { PAGE_BYTES } from '@flotilla/tenants/internal';

const HEADER = { bytes: 32, pageSizeAt: 8, saltsAt: 16, checksumAt: 24 };
/** With its lowest bit set, the checksums read big-endian words. */
const MAGIC = 0x377f_0682;
const FRAME = { headerBytes: 24, sizeAt: 4, saltsAt: 8, checksumAt: 16 };
const FRAME_BYTES = FRAME.headerBytes + PAGE_BYTES;
/** A page's number times this, plus its frame, is still an exact number for any file that SQLite can have. */
const FRAMES_MAX = 2 ** 25;

const BLOCK = new Uint8Array(64 * FRAME_BYTES);
const BLOCK_VIEW = new DataView(BLOCK.buffer);

/** Two 32-bit numbers: the salts, or a checksum. */
type Pair = readonly [number, number];

/** The place in a log after a commit, and what is needed to verify the frames from there on. */
export interface WalPosition {
  readonly offset: number;
  readonly salts: Pair;
  readonly checksum: Pair;
  readonly isLittleEndian: boolean;
}

/** What the transactions since some point have written, taken together. */
export interface Committed {
  /** The size of the database after the last one. */
  readonly pages: number;
  /** Ascending. */
  readonly written: Float64Array;
  /** Fills a page with the last content of `written[at]`. */
  readonly readWritten: (at: number, target: Uint8Array) => void;
  /** Where the next transaction will begin. */
  readonly end: WalPosition;
}

/**
 * Undefined if nothing was committed from `from` on. Frames behind the last commit are left from a transaction that
 * was undone. The log is never checkpointed, and so never begins anew.
 *
 * @param from Undefined for the start of the log
 * @param mayLackChecksums Accepts frames whose salts and checksum are zero. SQLite before 3.50.2 leaves some after a
 * savepoint was rolled back (sqlite.org/releaselog/3_50_2.html)
 * @throws {FlotillaError} StorageFailed if a commit is torn. Recovery would skip it, but its command has returned
 */
export function committedSince(
  wal: DiskFile,
  from: WalPosition | undefined,
  mayLackChecksums: boolean = false,
): Committed | undefined {
  const start = from ?? firstPositionIn(wal);
  if (start === undefined) return undefined;
  const { offset, salts, isLittleEndian } = start;
  const frames: number[] = [];
  let [committed, pages, end] = [0, 0, start];
  /** Undefined from the first invalid frame on. */
  let checksum: Pair | undefined = start.checksum;
  for (let read = BLOCK.length; read === BLOCK.length;) {
    read = wal.read(offset + frames.length * FRAME_BYTES, BLOCK);
    for (let at = 0; at + FRAME.headerBytes <= read; at += FRAME_BYTES) {
      const isWhole = at + FRAME_BYTES <= read;
      checksum = isWhole && checksum ? checksumOfFrame(at, checksum, start, mayLackChecksums) : undefined;
      frames.push(BLOCK_VIEW.getUint32(at) * FRAMES_MAX + frames.length);
      const size = BLOCK_VIEW.getUint32(at + FRAME.sizeAt);
      if (size === 0) continue;
      if (checksum === undefined) throw torn('a commit has a frame with a wrong salt or checksum');
      [committed, pages] = [frames.length, size];
      end = { offset: offset + committed * FRAME_BYTES, salts, checksum, isLittleEndian };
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
      void wal.read(offset + ((last[at] as number) % FRAMES_MAX) * FRAME_BYTES + FRAME.headerBytes, target),
    end,
  };
}

/** Undefined while the log is empty. */
function firstPositionIn(wal: DiskFile): WalPosition | undefined {
  const read = wal.read(0, BLOCK.subarray(0, HEADER.bytes));
  if (read === 0) return undefined;
  const isLittleEndian = BLOCK_VIEW.getUint32(0) === MAGIC;
  const checksum = summed([0, 0], 0, HEADER.checksumAt, isLittleEndian);
  const isValid =
    read === HEADER.bytes &&
    (isLittleEndian || BLOCK_VIEW.getUint32(0) === MAGIC + 1) &&
    BLOCK_VIEW.getUint32(HEADER.pageSizeAt) === PAGE_BYTES &&
    hasPair(HEADER.checksumAt, checksum);
  if (!isValid) throw torn('its header is invalid');
  const salts = [BLOCK_VIEW.getUint32(HEADER.saltsAt), BLOCK_VIEW.getUint32(HEADER.saltsAt + 4)] as const;
  return { offset: HEADER.bytes, salts, checksum, isLittleEndian };
}

/** Undefined if the frame at that place in the block is invalid. */
function checksumOfFrame(at: number, before: Pair, log: WalPosition, mayLackChecksums: boolean): Pair | undefined {
  if (BLOCK_VIEW.getUint32(at) === 0) return undefined;
  if (mayLackChecksums && hasPair(at + FRAME.saltsAt, [0, 0]) && hasPair(at + FRAME.checksumAt, [0, 0])) return [0, 0];
  if (!hasPair(at + FRAME.saltsAt, log.salts)) return undefined;
  const ofHeader = summed(before, at, at + FRAME.saltsAt, log.isLittleEndian);
  const checksum = summed(ofHeader, at + FRAME.headerBytes, at + FRAME_BYTES, log.isLittleEndian);
  return hasPair(at + FRAME.checksumAt, checksum) ? checksum : undefined;
}

/** Continues a checksum over a part of the block (section 4.2). */
function summed(before: Pair, from: number, to: number, isLittleEndian: boolean): Pair {
  let first = before[0] | 0;
  let second = before[1] | 0;
  for (let at = from; at < to; at += 8) {
    first = (first + BLOCK_VIEW.getInt32(at, isLittleEndian) + second) | 0;
    second = (second + BLOCK_VIEW.getInt32(at + 4, isLittleEndian) + first) | 0;
  }
  return [first >>> 0, second >>> 0];
}

function hasPair(at: number, pair: Pair): boolean {
  return BLOCK_VIEW.getUint32(at) === pair[0] && BLOCK_VIEW.getUint32(at + 4) === pair[1];
}

function torn(reason: string): Error {
  return storageError('read', 'the WAL of a tenant', new Error(reason));
}
