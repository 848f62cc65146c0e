import { type Files, SECTOR_BYTES } from '../files.js';
import { encodeSegmentHeader, type SegmentHeader } from './segment-header.js';
import { Segment } from './segment.js';

/** Zeros are written in pieces of this size, so that a concurrent append does not wait long for the disk. */
const ZERO_PIECE_BYTES = 256 * 1024;
const ZEROS = new Uint8Array(ZERO_PIECE_BYTES);
const NAME = /^segment-(\d{6,})$/;

/** Creates, zeroes, labels and removes the files of one log. Every step is durable when it resolves. */
export class SegmentFiles {
  readonly #files: Files;
  readonly #folder: string;
  readonly #logId: Uint8Array;
  /** All open files, so that they can be closed in any case. */
  readonly #open = new Set<Segment>();
  #nextName: number;

  /** @param nextName One above the highest number in any segment name so far. */
  constructor(files: Files, folder: string, logId: Uint8Array, nextName: number) {
    this.#files = files;
    this.#folder = folder;
    this.#logId = logId;
    this.#nextName = nextName;
  }

  /** The number in a segment's name; undefined if the name is not that of a segment. */
  static numberOf(name: string): number | undefined {
    const digits = NAME.exec(name)?.[1];
    return digits === undefined ? undefined : Number(digits);
  }

  /** Adds segments that recovery has opened. */
  adopt(segments: readonly Segment[]): void {
    for (const segment of segments) this.#open.add(segment);
  }

  /** Closes all files, even after an error. @throws StorageFailed */
  async closeAll(): Promise<void> {
    const closings = [...this.#open].map((segment) => segment.handle.close());
    this.#open.clear();
    await Promise.allSettled(closings);
    await Promise.all(closings);
  }

  /** Creates a free segment. Only its header takes space so far. @throws StorageFull */
  async create(capacityBytes: number): Promise<Segment> {
    const path = `${this.#folder}/segment-${String(this.#nextName++).padStart(6, '0')}`;
    const handle = await this.#files.open(path, { create: true, dataSync: true });
    const segment = new Segment(path, handle, capacityBytes);
    try {
      await this.label(segment, { state: 'free' });
      await this.#files.syncFolder(this.#folder);
    } catch (error) {
      await handle.close();
      await this.#files.remove(path);
      throw error;
    }
    this.#open.add(segment);
    return segment;
  }

  /** Writes the header. It has one sector, so after a crash it is either the old or the new one. */
  async label(segment: Segment, header: SegmentHeader): Promise<void> {
    await segment.handle.writeAt(0, encodeSegmentHeader(this.#logId, segment.capacityBytes, header));
    segment.header = header;
    segment.isDamaged = false;
  }

  /**
   * Overwrites a free segment with zeros after its header, piece by piece, which also reserves its space. Resolves to
   * false if `cancelled` returned true between two pieces.
   *
   * @throws StorageFull
   */
  async zero(segment: Segment, cancelled: () => boolean): Promise<boolean> {
    for (let at = SECTOR_BYTES; at < segment.capacityBytes; at += ZERO_PIECE_BYTES) {
      if (cancelled()) return false;
      await segment.handle.writeAt(at, ZEROS.subarray(0, Math.min(ZERO_PIECE_BYTES, segment.capacityBytes - at)));
    }
    segment.isAllocated = true;
    segment.end = SECTOR_BYTES;
    return true;
  }

  /**
   * Writes a batch at the end of the segment's content. Copy-on-write file systems need new space for it, although the
   * file already has its full size. A refused batch is later written again at the same position.
   *
   * @throws StorageFull, StorageFailed
   */
  async writeAtEnd(segment: Segment, batch: Uint8Array): Promise<void> {
    if (segment.refusedBytes > 0) {
      await segment.handle.writeAt(segment.end, new Uint8Array(segment.refusedBytes));
      segment.refusedBytes = 0;
    }
    try {
      await segment.handle.writeAt(segment.end, batch);
    } catch (error) {
      segment.refusedBytes = batch.length;
      throw error;
    }
  }

  /** Removes a free segment. */
  async remove(segment: Segment): Promise<void> {
    this.#open.delete(segment);
    await segment.handle.close();
    await this.#files.remove(segment.path);
    await this.#files.syncFolder(this.#folder);
  }
}
