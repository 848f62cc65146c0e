import { FlotillaError } from '@flotilla/errors';
import type { PinnedSnapshot } from '../state-machine.js';
import type { SnapshotContext } from './snapshot-files.js';

const MIB = 1_048_576;
/** The log needs room for its next segment, and for the target of a compaction. */
const SEGMENTS_LEFT = 2;
/** Another engine may keep its whole log in one file. */
const SEGMENT_BYTES_MAX = 16 * MIB;
/** A measurement visits the files of all groups, so it is used for this long, in ms. */
const MEASURED_MS = 10_000;
/** One that shows too little room is repeated sooner, but not at once: it would miss the writes that are in flight. */
const SHORTAGE_MS = 1_000;
/** A refusal is reported for this long, in ms. That is longer than the pause before the next attempt. */
const REPORTED_MS = 360_000;

/** The space that is kept free for one snapshot that arrives. */
interface Claim {
  /** The size of the files that restoring it will write. */
  readonly restoredBytes: number;
  unreceivedBytes: number;
}

/**
 * The disk space that the snapshots of transfers may take, at their source and at their target, and the logs that a
 * scrub writes anew. If they filled the disk, the log would stop, and with it all groups of this node.
 * A disk that cannot be measured has no limit.
 */
export class TransferRoom {
  readonly #context: SnapshotContext;
  readonly #isArriving: (group: number) => boolean;
  /** By group. */
  readonly #claims = new Map<number, Claim>();
  readonly #shortages = new Map<number, { readonly message: string; readonly atMs: number }>();
  /** The space that must stay free for the log. */
  #logBytes = 0;
  #freeBytes = Infinity;
  #measuredAtMs = -Infinity;
  #measuring: Promise<void> | undefined;

  /** @param isArriving Whether a snapshot of the group is being received or restored */
  constructor(context: SnapshotContext, isArriving: (group: number) => boolean) {
    this.#context = context;
    this.#isArriving = isArriving;
  }

  /**
   * Checks that a snapshot will fit, and keeps the space for it and its files free until it is restored. Otherwise
   * several snapshots could fill the disk together, so that none of them could be restored.
   *
   * @param size That of the snapshot, as far as it is known
   * @throws StorageFull
   */
  async claim(group: number, size: number, receivedBytes: number, restoredBytes: number): Promise<void> {
    const unreceivedBytes = Math.max(0, size - receivedBytes);
    this.#claims.delete(group);
    await this.#refresh(group, unreceivedBytes + restoredBytes);
    this.#claims.set(group, { restoredBytes, unreceivedBytes });
    this.#require(group, unreceivedBytes, size, receivedBytes);
  }

  /** The snapshot of a group is complete, so only its files still need space. */
  received(group: number): void {
    const claim = this.#claims.get(group);
    if (claim !== undefined) claim.unreceivedBytes = 0;
    this.forgetShortage(group);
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

  async #refresh(group: number, bytes: number): Promise<void> {
    const ageMs = this.#context.runtime.now() - this.#measuredAtMs;
    if (ageMs < (bytes + this.#claimedBytes(group) > this.#leftBytes ? SHORTAGE_MS : MEASURED_MS)) return;
    await (this.#measuring ??= this.#measure().finally(() => (this.#measuring = undefined)));
  }

  get #leftBytes(): number {
    return Math.max(0, this.#freeBytes - this.#logBytes);
  }

  /** The space that the writer of this group must leave free: for all restores, and for the other snapshots. */
  #claimedBytes(writer: number): number {
    let bytes = 0;
    for (const [group, { restoredBytes, unreceivedBytes }] of this.#claims) {
      if (this.#isArriving(group)) bytes += restoredBytes + (group === writer ? 0 : unreceivedBytes);
      else this.#claims.delete(group);
    }
    return bytes;
  }

  #require(group: number, bytes: number, wholeBytes: number, writtenBytes: number): void {
    const claimed = this.#claimedBytes(group);
    if (bytes + claimed <= this.#leftBytes) return;
    // A snapshot that leaves as much free as it takes is not what fills the disk, and a voter that stays behind is a
    // danger too.
    if (bytes + wholeBytes + 2 * claimed <= this.#freeBytes) return;
    const { restoredBytes = 0, unreceivedBytes = 0 } = this.#claims.get(group) ?? {};
    // The caller has not given up its claim yet, and it must not refuse the other snapshots meanwhile.
    this.#claims.delete(group);
    // The figures describe the whole copy, and the disk without the part that is written.
    const needed = Math.ceil((writtenBytes + Math.max(bytes, unreceivedBytes) + restoredBytes) / MIB);
    const kept = Math.ceil((this.#logBytes + claimed - restoredBytes) / MIB);
    const free = Math.floor((this.#freeBytes + writtenBytes) / MIB);
    const message =
      `node ${this.#context.groups.nodeId} has no space for a copy of group ${group}: the copy needs at least ` +
      `${needed} MiB, the log and other copies need ${kept} MiB, and ${free} MiB are free`;
    this.#shortages.set(group, { message, atMs: this.#context.runtime.now() });
    throw new FlotillaError('StorageFull', { message, details: {} });
  }

  /**
   * Call it before bytes are written.
   *
   * @param wholeBytes The size of the snapshot, as far as it is known
   * @param writtenBytes The part of it that is on the disk already
   * @throws StorageFull
   */
  async take(group: number, bytes: number, wholeBytes: number, writtenBytes: number = 0): Promise<void> {
    await this.#refresh(group, bytes);
    this.#require(group, bytes, wholeBytes, writtenBytes);
    const claim = this.#claims.get(group);
    if (claim !== undefined) claim.unreceivedBytes = Math.max(0, claim.unreceivedBytes - bytes);
    this.#freeBytes -= bytes;
  }

  /** The same snapshot, which takes room for each piece that is read. */
  limited(group: number, pinned: PinnedSnapshot): PinnedSnapshot {
    const take = (bytes: number, soFar: number): Promise<void> => this.take(group, bytes, soFar, soFar - bytes);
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
    this.#logBytes = SEGMENTS_LEFT * segmentBytes;
    this.#measuredAtMs = runtime.now();
  }
}
