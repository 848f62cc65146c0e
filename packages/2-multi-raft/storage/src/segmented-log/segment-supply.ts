import { isFlotillaError } from '@flotilla/errors';
import type { SegmentFiles } from './segment-files.js';
import type { Segment } from './segment.js';

/** Maximum number of free segments kept for reuse. */
const FREE_MAX = 4;

/**
 * The segments that are not part of the log. `ready` ones are zeroed and numbered, for coming appends. Of the `free`
 * ones, the last is reserved for compaction, so that compaction works even when the disk is full.
 *
 * On most file systems, a full disk shows only here, since batches are written to space that is already reserved.
 * Copy-on-write file systems can refuse any write, also here. That never loses a segment or reuses a number.
 */
export class SegmentSupply {
  /** In order of use. */
  readonly ready: Segment[] = [];
  readonly free: Segment[] = [];
  /** While it is false, a segment that has held records is removed in place of being reused. */
  keepsFree: boolean = true;
  readonly #files: SegmentFiles;
  readonly #segmentBytes: number;
  readonly #cancelled: () => boolean;
  #nextNumber: number;
  #preparing: Promise<void> | undefined;
  #isFull = false;
  /** A zeroed segment whose header was refused but may have been written. It must get the next number. */
  #unlabelled: Segment | undefined;

  constructor(files: SegmentFiles, segmentBytes: number, nextNumber: number, cancelled: () => boolean) {
    this.#files = files;
    this.#segmentBytes = segmentBytes;
    this.#nextNumber = nextNumber;
    this.#cancelled = cancelled;
  }

  /** Whether the last attempt to reserve space failed because the disk was full, and no space was freed since. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** Prepares another segment of at least this size. @throws StorageFull, without any change */
  async prepare(capacityBytes: number): Promise<void> {
    while (this.#preparing !== undefined) await this.#preparing;
    if (this.ready.some((segment) => segment.capacityBytes >= capacityBytes)) return;
    const preparing = this.#prepare(capacityBytes);
    this.#preparing = preparing;
    try {
      await preparing;
    } finally {
      this.#preparing = undefined;
    }
  }

  /** Keeps an unused segment for reuse, or removes it. It must already be labelled as free. */
  async keep(segment: Segment): Promise<void> {
    const fits = segment.capacityBytes === this.#segmentBytes && segment.isAllocated;
    if (fits && this.keepsFree && this.free.length < FREE_MAX) this.free.push(segment);
    else await this.#files.remove(segment);
    if (!fits || this.free.length > 1) this.#isFull = false;
  }

  /** Releases a segment whose content is free or replaced by a compacted segment. */
  async release(segment: Segment): Promise<void> {
    try {
      await this.#files.label(segment, { state: 'free' });
    } catch (error) {
      // There is no space for the new header. The old one is unused too, so that does no harm.
      if (!isFlotillaError(error, 'StorageFull')) throw error;
    }
    segment.liveBytes = 0;
    await this.keep(segment);
  }

  /**
   * Removes the free segments that a log with so little live data will not need soon. The reserve stays. One with a
   * damaged header gets a new one.
   */
  async trim(liveBytes: number): Promise<void> {
    const damaged = this.free.filter(({ isDamaged }) => isDamaged);
    for (const segment of damaged) this.free.splice(this.free.indexOf(segment), 1);
    for (const segment of damaged) await this.release(segment);
    const wanted = 1 + Math.floor((FREE_MAX * liveBytes) / this.#segmentBytes);
    for (const segment of this.free.splice(wanted)) await this.#files.remove(segment);
  }

  /** Removes all free segments, also the reserve. */
  async removeFree(): Promise<void> {
    while (this.#preparing !== undefined) await this.#preparing;
    for (const segment of this.free.splice(0)) await this.#files.remove(segment);
  }

  /** A free segment of at least this size for compaction, with undefined content. @throws StorageFull */
  async takeTarget(capacityBytes: number): Promise<Segment> {
    const reserve = capacityBytes <= this.#segmentBytes ? this.free.pop() : undefined;
    return reserve ?? this.#allocate(Math.max(capacityBytes, this.#segmentBytes));
  }

  /** Ensures that there is a reserve segment. @throws StorageFull, without any change */
  async fillReserve(): Promise<void> {
    if (this.free.length === 0 && !this.#cancelled()) this.free.push(await this.#allocate(this.#segmentBytes));
  }

  async #prepare(capacityBytes: number): Promise<void> {
    const segment = this.#unlabelled ?? (await this.#zeroed(capacityBytes));
    if (segment === undefined) return;
    this.#unlabelled = segment;
    const number = this.#nextNumber;
    await this.#files.label(segment, { state: 'log', first: number, last: number });
    this.#unlabelled = undefined;
    this.#nextNumber++;
    this.ready.push(segment);
  }

  /** A zeroed segment: a free one, unless only the reserve is left. Undefined if cancelled. */
  async #zeroed(capacityBytes: number): Promise<Segment | undefined> {
    const recycled = capacityBytes === this.#segmentBytes && this.free.length > 1 ? this.free.shift() : undefined;
    if (recycled === undefined) {
      const made = await this.#allocate(capacityBytes);
      if (made.isAllocated) return made;
      this.free.push(made);
      return undefined;
    }
    let isZeroed = false;
    try {
      isZeroed = await this.#files.zero(recycled, this.#cancelled);
    } finally {
      if (!isZeroed) this.free.push(recycled);
    }
    return isZeroed ? recycled : undefined;
  }

  /** Creates a free segment and reserves its space, unless cancelled. */
  async #allocate(capacityBytes: number): Promise<Segment> {
    try {
      const segment = await this.#files.create(capacityBytes);
      await this.#zeroOrRemove(segment);
      this.#isFull = false;
      return segment;
    } catch (error) {
      if (isFlotillaError(error, 'StorageFull')) this.#isFull = true;
      throw error;
    }
  }

  /** An incomplete segment is useless for the log, and a snapshot may need its space. */
  async #zeroOrRemove(segment: Segment): Promise<void> {
    try {
      await this.#files.zero(segment, this.#cancelled);
    } catch (error) {
      if (isFlotillaError(error, 'StorageFull')) await this.#files.remove(segment);
      throw error;
    }
  }
}
