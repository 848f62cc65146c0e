import { isFlotillaError } from '@flotilla/errors';
import { SECTOR_BYTES } from '../files.js';
import { type CompactedContent, type CompactionPlan, copyLive, planCompaction } from './compaction.js';
import type { LogIndex } from './log-index.js';
import type { SegmentFiles } from './segment-files.js';
import type { SegmentSupply } from './segment-supply.js';
import type { SegmentHeader } from './segment-header.js';
import { wholeSectors } from './sectors.js';
import type { Segment } from './segment.js';

/** The parts of the engine that the compactor works on and changes in place. */
export interface CompactorParts {
  readonly files: SegmentFiles;
  readonly supply: SegmentSupply;
  readonly index: LogIndex;
  /** The live segments in order. The last one is active and is never compacted. */
  readonly chain: Segment[];
  readonly segmentBytes: number;
  readonly cancelled: () => boolean;
}

/** Live data of some segments in another segment that has no header yet. */
interface CopiedContent {
  readonly target: Segment;
  readonly content: CompactedContent;
}

/**
 * Rewrites the beginning of the log concurrently with appends. It can be interrupted at any step: the compacted segment
 * replaces its sources at the moment when its header is written.
 */
export class LogCompactor {
  /** Hears that a source cannot be read. Without a listener, `run` rejects. */
  onDamage: (() => void) | undefined;
  readonly #parts: CompactorParts;
  /** The headers of those sources. If a scrub has found one whole, and it fails again, no scrub will help. */
  readonly #unreadable = new WeakSet<SegmentHeader>();
  #generation = 0;
  #runs = 0;
  #mustFree: ((segment: Segment) => boolean) | undefined;
  /**
   * A plan that had no space or no gain: its live bytes and its last source. It is tried again only after it has become
   * smaller.
   */
  #refused: { readonly last: Segment | undefined; readonly liveBytes: number } | undefined;

  /**
   * A compaction whose header was refused because the disk is full, but may have been written. It is completed before
   * another one starts.
   */
  #unfinished: { readonly plan: CompactionPlan; readonly copied: CopiedContent } | undefined;

  constructor(parts: CompactorParts) {
    this.#parts = parts;
    for (const { header } of parts.chain) {
      if (header.state === 'compacted') this.#generation = Math.max(this.#generation, header.generation);
    }
  }

  /** Number of compactions that freed space. */
  get runs(): number {
    return this.#runs;
  }

  /** Makes the next compaction end with the last of these segments, whatever it gains. */
  freeNext(mustFree: (segment: Segment) => boolean): void {
    this.#mustFree = mustFree;
  }

  /** The next compaction, if one is worthwhile. */
  plan(): CompactionPlan | undefined {
    const { chain, segmentBytes, supply, index } = this.#parts;
    if (this.#unfinished !== undefined) return this.#unfinished.plan;
    if (chain.length < 2) return undefined;
    // Live records in a damaged segment cannot be copied.
    const unreadable = chain.findIndex((segment) => segment.isDamaged && index.groupsIn(segment).length > 0);
    const sealed = chain.slice(0, unreadable < 0 ? -1 : unreadable);
    const sources = this.#mustFree === undefined ? [] : sealed.slice(0, sealed.findLastIndex(this.#mustFree) + 1);
    this.#mustFree = undefined;
    if (sources.length > 0) return { sources, liveBytes: sources.reduce((sum, { liveBytes }) => sum + liveBytes, 0) };
    const plan = planCompaction(sealed, segmentBytes, supply.isFull);
    if (plan === undefined || this.#refused === undefined) return plan;
    const isSmaller = plan.liveBytes < this.#refused.liveBytes * 0.75;
    return isSmaller || plan.sources.at(-1) !== this.#refused.last ? plan : undefined;
  }

  /** Runs the plan. Resolves to whether it freed space. @throws StorageCorrupt, StorageFailed */
  async run(plan: CompactionPlan): Promise<boolean> {
    const { files, supply, index, chain } = this.#parts;
    const copied = this.#unfinished?.copied ?? (await this.#copy(plan));
    if (copied === undefined) return false;
    const { target, content } = copied;
    const first = plan.sources[0];
    const last = plan.sources.at(-1);
    const next = chain[plan.sources.length];
    if (first === undefined || last === undefined || next === undefined) return false;
    const header: SegmentHeader = {
      state: 'compacted',
      first: first.first,
      last: last.last,
      generation: this.#generation + 1,
      lastSequence: last.lastSequence,
      ...content,
    };
    this.#unfinished = { plan, copied };
    await files.label(target, header);
    this.#unfinished = undefined;
    this.#generation++;
    target.end = SECTOR_BYTES + content.contentBytes;
    target.lastSequence = last.lastSequence;
    chain.splice(0, plan.sources.length, target);
    index.retarget(new Set(plan.sources), target);
    target.baselineLiveBytes = target.liveBytes;
    this.#refused = undefined;
    for (const source of plan.sources) await supply.release(source);
    this.#runs++;
    return true;
  }

  /**
   * Writes the live data to a free segment that is large enough. Undefined if it was cancelled, there was no space, a
   * source is damaged, or it turned out not to be worthwhile.
   */
  async #copy(plan: CompactionPlan): Promise<CopiedContent | undefined> {
    const { supply, segmentBytes, index, cancelled } = this.#parts;
    const held = plan.sources.reduce((bytes, source) => bytes + source.capacityBytes, 0);
    let capacityBytes = Math.max(segmentBytes, SECTOR_BYTES + wholeSectors(plan.liveBytes));
    for (;;) {
      const target = await this.#unlessFull(plan, supply.takeTarget(capacityBytes));
      if (target === undefined) return undefined;
      const content = await this.#unlessFull(plan, copyLive(plan.sources, target, index, cancelled)).catch(
        (error: unknown) => this.#noteDamage(plan, error),
      );
      if (content !== undefined && SECTOR_BYTES + content.contentBytes <= target.capacityBytes)
        return { target, content };
      await supply.keep(target);
      if (content === undefined) return undefined;
      // The estimate was too low. The live data can only shrink, so the counted size is enough.
      capacityBytes = SECTOR_BYTES + content.contentBytes;
      if (capacityBytes >= held) {
        this.#refuse(plan);
        return undefined;
      }
    }
  }

  /** @throws the error, unless it is damage of a source that a scrub can mend */
  #noteDamage({ sources }: CompactionPlan, error: unknown): undefined {
    const isOfFile = isFlotillaError(error, 'StorageCorrupt') || isFlotillaError(error, 'StorageFailed');
    const source = sources.find(({ path }) => isOfFile && path === error.details.path);
    if (source === undefined || this.onDamage === undefined || this.#unreadable.has(source.header)) throw error;
    this.#unreadable.add(source.header);
    source.isDamaged = true;
    this.onDamage();
  }

  /** Undefined if the disk is full. On a copy-on-write file system, that can also happen in reserved space. */
  async #unlessFull<T>(plan: CompactionPlan, step: Promise<T>): Promise<T | undefined> {
    try {
      return await step;
    } catch (error) {
      if (!isFlotillaError(error, 'StorageFull')) throw error;
      this.#refuse(plan);
      return undefined;
    }
  }

  #refuse(plan: CompactionPlan): void {
    this.#refused = { last: plan.sources.at(-1), liveBytes: plan.liveBytes };
  }
}
