import { type FileHandle, SECTOR_BYTES } from '../files.js';
import type { SegmentHeader } from './segment-header.js';

/** An open file of the log. */
export class Segment {
  readonly path: string;
  /** Data-synchronous. */
  readonly handle: FileHandle;
  /** Size of the whole file in bytes, including the header. */
  readonly capacityBytes: number;
  header: SegmentHeader = { state: 'free' };
  /** Position for the next batch; in a compacted segment, the end of the content. */
  end: number = SECTOR_BYTES;
  /** The sequence of the last batch up to the end of this segment. */
  lastSequence: number = 0;
  /**
   * Number of bytes from `end` that may contain parts of a batch that was refused because the disk was full. They are
   * zeroed before the next batch.
   */
  refusedBytes: number = 0;
  /** Whether the space of the whole file is reserved. */
  isAllocated: boolean = false;
  /** Set by a scrub or a compaction, until the segment gets a new header or a later scrub finds it whole. */
  isDamaged: boolean = false;
  /** Estimated size of the data that a compaction would have to keep. */
  liveBytes: number = 0;
  /**
   * `liveBytes` after the last compaction or recovery. Compacting the segment alone is worthwhile once half of that is
   * dead.
   */
  baselineLiveBytes: number = 0;

  constructor(path: string, handle: FileHandle, capacityBytes: number) {
    this.path = path;
    this.handle = handle;
    this.capacityBytes = capacityBytes;
  }

  /** Number of the first segment that it represents; 0 if it is free. */
  get first(): number {
    return this.header.state === 'free' ? 0 : this.header.first;
  }

  /** Number of the last segment that it represents; 0 if it is free. */
  get last(): number {
    return this.header.state === 'free' ? 0 : this.header.last;
  }

  /** Space left for batches, in bytes. */
  get room(): number {
    return this.capacityBytes - this.end;
  }
}
