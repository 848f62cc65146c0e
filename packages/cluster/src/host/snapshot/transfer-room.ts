import { FlotillaError } from '@flotilla/errors';
import type { PinnedSnapshot } from '../state-machine.js';
import type { SnapshotContext } from './snapshot-files.js';

/** The log needs room for its next segment, and for the target of a compaction. */
const SEGMENTS_LEFT = 2;
/** Another engine may keep its whole log in one file. */
const SEGMENT_BYTES_MAX = 16 * 1_048_576;
/** A measurement visits the files of all groups, so it is used for this long, in ms. */
const MEASURED_MS = 10_000;
/** One that shows too little room is repeated sooner, but not at once: it would miss the writes that are in flight. */
const SHORTAGE_MS = 1_000;

/**
 * The disk space that the snapshots of transfers may take, at their source and at their target, and the logs that a
 * scrub writes anew. If they filled the disk, the log would stop, and with it all groups of this node.
 * A disk that cannot be measured has no limit.
 */
export class TransferRoom {
  readonly #context: SnapshotContext;
  #leftBytes = Infinity;
  #freeBytes = Infinity;
  #measuredAtMs = -Infinity;
  #measuring: Promise<void> | undefined;

  constructor(context: SnapshotContext) {
    this.#context = context;
  }

  /**
   * @param wholeBytes The size of the snapshot
   * @throws StorageFull unless there is room for so many more bytes of it
   */
  async check(group: number, bytes: number, wholeBytes: number): Promise<void> {
    await this.#refresh(bytes);
    this.#require(group, bytes, wholeBytes);
  }

  async #refresh(bytes: number): Promise<void> {
    const ageMs = this.#context.runtime.now() - this.#measuredAtMs;
    if (ageMs < (bytes > this.#leftBytes ? SHORTAGE_MS : MEASURED_MS)) return;
    await (this.#measuring ??= this.#measure().finally(() => (this.#measuring = undefined)));
  }

  #require(group: number, bytes: number, wholeBytes: number): void {
    if (bytes <= this.#leftBytes) return;
    // A snapshot that leaves as much free as it takes is not what fills the disk, and a voter that stays behind is a
    // danger too.
    if (bytes + wholeBytes <= this.#freeBytes) return;
    const message = `no space for a copy of group ${group}: ${bytes} more bytes would leave too little for the log`;
    throw new FlotillaError('StorageFull', { message, details: {} });
  }

  /**
   * Call it before bytes are written.
   *
   * @param wholeBytes The size of the snapshot, as far as it is known
   * @throws StorageFull
   */
  async take(group: number, bytes: number, wholeBytes: number = Infinity): Promise<void> {
    await this.#refresh(bytes);
    this.#require(group, bytes, wholeBytes);
    this.#leftBytes -= bytes;
    this.#freeBytes -= bytes;
  }

  /** The same snapshot, which takes room for each piece that is read. */
  limited(group: number, pinned: PinnedSnapshot): PinnedSnapshot {
    const take = (bytes: number, soFar: number): Promise<void> => this.take(group, bytes, soFar);
    return {
      async *read() {
        let soFar = 0;
        for await (const piece of pinned.read()) {
          soFar += piece.length;
          await take(piece.length, soFar);
          yield piece;
        }
      },
      release: () => pinned.release(),
    };
  }

  async #measure(): Promise<void> {
    const { runtime, machineFolders, logStats } = this.#context;
    // A failed measurement must not block transfers. A write still fails if the disk is full.
    const usage = await machineFolders?.usage?.().catch(() => undefined);
    const { diskBytes, segments } = logStats();
    const segmentBytes = Math.min(SEGMENT_BYTES_MAX, diskBytes / Math.max(1, segments));
    this.#freeBytes = usage?.freeBytes ?? Infinity;
    this.#leftBytes = Math.max(0, this.#freeBytes - SEGMENTS_LEFT * segmentBytes);
    this.#measuredAtMs = runtime.now();
  }
}
