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
/** A refusal is reported for this long, in ms. That is longer than the pause before the next attempt. */
const REPORTED_MS = 360_000;

/**
 * The disk space that the snapshots of transfers may take, at their source and at their target, and the logs that a
 * scrub writes anew. If they filled the disk, the log would stop, and with it all groups of this node.
 * A disk that cannot be measured has no limit.
 */
export class TransferRoom {
  readonly #context: SnapshotContext;
  readonly #isArriving: (group: number) => boolean;
  /** By group: the size of the files that restoring its snapshot will write. */
  readonly #claims = new Map<number, number>();
  readonly #shortages = new Map<number, { readonly message: string; readonly atMs: number }>();
  #leftBytes = Infinity;
  #freeBytes = Infinity;
  #measuredAtMs = -Infinity;
  #measuring: Promise<void> | undefined;

  /** @param isArriving Whether a snapshot of the group is being received or restored */
  constructor(context: SnapshotContext, isArriving: (group: number) => boolean) {
    this.#context = context;
    this.#isArriving = isArriving;
  }

  /**
   * Checks that a snapshot will fit, and keeps the space for its files free until it is restored. Otherwise several
   * snapshots could fill the disk together, so that none of them could be restored.
   *
   * @param size That of the snapshot, as far as it is known
   * @throws StorageFull
   */
  async claim(group: number, size: number, receivedBytes: number, restoredBytes: number): Promise<void> {
    await this.#refresh(Math.max(0, size - receivedBytes) + restoredBytes);
    this.#claims.set(group, restoredBytes);
    this.#require(group, Math.max(0, size - receivedBytes), size);
  }

  /** Why the last snapshot of a group has found no space here. Undefined once another has. */
  shortageOf(group: number): string | undefined {
    const { message, atMs = -Infinity } = this.#shortages.get(group) ?? {};
    return this.#context.runtime.now() - atMs < REPORTED_MS ? message : undefined;
  }

  /** A snapshot of the group is complete, or the group has left this node. */
  forgetShortage(group: number): void {
    this.#shortages.delete(group);
  }

  async #refresh(bytes: number): Promise<void> {
    const ageMs = this.#context.runtime.now() - this.#measuredAtMs;
    if (ageMs < (bytes + this.#claimedBytes() > this.#leftBytes ? SHORTAGE_MS : MEASURED_MS)) return;
    await (this.#measuring ??= this.#measure().finally(() => (this.#measuring = undefined)));
  }

  #claimedBytes(): number {
    for (const group of this.#claims.keys()) if (!this.#isArriving(group)) this.#claims.delete(group);
    return [...this.#claims.values()].reduce((sum, bytes) => sum + bytes, 0);
  }

  #require(group: number, bytes: number, wholeBytes: number): void {
    const claimed = this.#claimedBytes();
    if (bytes + claimed <= this.#leftBytes) return;
    // A snapshot that leaves as much free as it takes is not what fills the disk, and a voter that stays behind is a
    // danger too.
    if (bytes + wholeBytes + 2 * claimed <= this.#freeBytes) return;
    // The caller has not given up its claim yet, and it must not refuse the other snapshots meanwhile.
    this.#claims.delete(group);
    const [needed, free] = [bytes + claimed, this.#freeBytes].map((each) => Math.ceil(each / 1_048_576));
    const message =
      `node ${this.#context.groups.nodeId} has no space for a copy of group ${group}: it needs at least ${needed} MiB ` +
      `more, besides space for its log, and ${free} MiB are free`;
    this.#shortages.set(group, { message, atMs: this.#context.runtime.now() });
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
    const ended = (): void => this.forgetShortage(group);
    return {
      async *read() {
        let soFar = 0;
        for await (const piece of pinned.read()) {
          soFar += piece.length;
          await take(piece.length, soFar);
          yield piece;
        }
        ended();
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
    this.#freeBytes = (usage?.freeBytes ?? Infinity) + (usage?.reservedBytes ?? 0);
    this.#leftBytes = Math.max(0, this.#freeBytes - SEGMENTS_LEFT * segmentBytes);
    this.#measuredAtMs = runtime.now();
  }
}
