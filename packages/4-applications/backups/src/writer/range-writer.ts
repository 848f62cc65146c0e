import { encode, equals } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import { readStoredPairs } from '@flotilla/protocol/internal';
import { BUNDLE, bundlePrefix } from '../format/entries.js';
import { encodePairs, PATCHES, type RangePatch } from '../format/range-patch.js';
import { readRanges } from '../reader/read-ranges.js';
import { deleteRange, getRange, setRange, type StoredRange, wholeRange } from '../store/stored-ranges.js';
import { digestsOf, patchBetween } from './pair-digests.js';
import type { CutRange } from './range-cutter.js';
import type { RunOutput } from './run-output.js';

/**
 * A range is stored whole again once it has about so many patches, or once these are about as large as the range. That
 * bounds the work of a restore. Each range takes between a half and one and a half of both limits, or all would be
 * stored again in the same run.
 */
const PATCHES_MAX = 128;

export interface RangeContext {
  readonly output: RunOutput;
  readonly signal: AbortSignal;
  /** The keys of the entries before this pass, as `IndexEntries.keysByPrefix` returns them. */
  readonly knownKeys: ReadonlyMap<string, readonly string[]>;
}

/** A range with its new pairs. */
interface Change {
  readonly cut: CutRange;
  readonly plain: Uint8Array;
  readonly earlier: StoredRange | undefined;
  readonly digests: Float64Array | undefined;
  readonly isFinal: boolean;
}

/**
 * Stores the changed ranges of one group, each as a patch or as a whole.
 */
export class RangeWriter {
  readonly #context: RangeContext;
  readonly #group: number;
  /** The numbers of the group's bundles. */
  readonly #bundles: Set<number>;
  /** By first key: the ranges that are stored, with their true fingerprints. */
  readonly #unconfirmed = new Map<string, StoredRange>();
  #batch: Change[] = [];
  #batchBytes = 0;

  constructor(context: RangeContext, group: number) {
    this.#context = context;
    this.#group = group;
    this.#bundles = new Set(context.knownKeys.get(bundlePrefix(group))?.map(Number));
  }

  /** @param isFinal If false, its fingerprint stays empty until `confirm`, so the next run would read it again */
  async add(cut: CutRange, isFinal: boolean): Promise<void> {
    const { output } = this.#context;
    const [plain, earlier] = [encodePairs(cut.pairs), getRange(output.open.entries, this.#group, cut.first)];
    const digests = earlier !== undefined ? digestsOf(cut.pairs) : undefined;
    const change = { cut, plain, earlier, digests, isFinal };
    if (digests === undefined) return await this.#storeWhole(change);
    this.#batch.push(change);
    this.#batchBytes += plain.length;
    if (this.#batchBytes >= output.limits.packBytes) await this.flush();
  }

  delete(first: string): void {
    const { entries, digests } = this.#context.output.open;
    deleteRange(entries, this.#group, first);
    digests.set(this.#group, first, undefined);
  }

  /** Call it after `flush`. */
  confirm(first: string): void {
    setRange(this.#context.output.open.entries, this.#unconfirmed.get(first) as StoredRange);
  }

  /** Stores the ranges that wait. Their patches become one bundle. */
  async flush(): Promise<void> {
    const { output } = this.#context;
    const { series, entries } = output.open;
    const batch = this.#batch;
    [this.#batch, this.#batchBytes] = [[], 0];
    const earlierDigests = await this.#earlierDigests(batch);
    const patches = new Map<Change, RangePatch>();
    for (const change of batch) {
      const [earlier, { cut, digests }] = [earlierDigests.get(change), change];
      const patch = earlier && digests && patchBetween(earlier, digests, cut.pairs);
      if (patch !== undefined && bytesOf(patch) === 0) this.#set(change, change.earlier as StoredRange);
      else if (patch !== undefined && isWorthwhile(patch, change)) patches.set(change, patch);
      else await this.#storeWhole(change);
    }
    if (patches.size === 0) return;
    const plain = encode(PATCHES, new Map(Array.from(patches, ([{ cut }, patch]) => [cut.first, patch])));
    const chunk = output.packs.add(series.hashOf(plain), await series.seal(plain));
    const number = this.#newBundle();
    entries.set(bundlePrefix(this.#group) + number, BUNDLE, { size: plain.length, chunk });
    for (const [change, patch] of patches) {
      const earlier = change.earlier as StoredRange;
      const patchBytes = earlier.patchBytes + bytesOf(patch);
      this.#set(change, { ...earlier, size: change.plain.length, bundles: [...earlier.bundles, number], patchBytes });
    }
    await output.keepPace();
  }

  /** Removes the entries of the bundles that no range needs. @param firsts Those of all ranges before this pass */
  dropUnusedBundles(firsts: readonly string[]): void {
    const { entries } = this.#context.output.open;
    const unused = new Set(this.#bundles);
    for (const first of unused.size === 0 ? [] : firsts)
      for (const number of getRange(entries, this.#group, first)?.bundles ?? []) unused.delete(number);
    for (const number of unused) entries.delete(bundlePrefix(this.#group) + number);
  }

  /** A range that the store does not give back now is left out, and so is stored whole. */
  async #earlierDigests(batch: readonly Change[]): Promise<Map<Change, Float64Array | undefined>> {
    const { output, signal } = this.#context;
    const { series, entries, digests } = output.open;
    const found = new Map(batch.map((change) => [change, digests.get(this.#group, change.cut.first)]));
    const unknown = batch.filter((change) => found.get(change) === undefined);
    const ranges = unknown.map(({ earlier }) => earlier as StoredRange);
    try {
      let at = 0;
      for await (const plain of readRanges({ series, entries, signal }, ranges))
        found.set(unknown[at++] as Change, digestsOf([...readStoredPairs(plain)]));
    } catch (error) {
      // Damage begins a new series.
      if (signal.aborted || !isFlotillaError(error) || isFlotillaError(error, 'StorageCorrupt')) throw error;
    }
    return found;
  }

  async #storeWhole(change: Change): Promise<void> {
    const [{ output }, { cut, plain, earlier }] = [this.#context, change];
    const { series } = output.open;
    const hash = series.hashOf(plain);
    const isStored = earlier !== undefined && equals(earlier.base.chunk.hash, hash);
    const chunk = isStored ? earlier.base.chunk : output.packs.add(hash, await series.seal(plain));
    const base = { fingerprint: cut.fingerprint.encode(), size: plain.length, chunk };
    this.#set(change, wholeRange(this.#group, cut.first, base));
    await output.keepPace();
  }

  #set({ cut, digests, isFinal }: Change, stored: StoredRange): void {
    const { open } = this.#context.output;
    const range = { ...stored, fingerprint: cut.fingerprint.encode() };
    if (!isFinal) this.#unconfirmed.set(cut.first, range);
    setRange(open.entries, isFinal ? range : { ...range, fingerprint: new Uint8Array(0) });
    open.digests.set(this.#group, cut.first, digests);
  }

  #newBundle(): number {
    const number = 1 + [...this.#bundles].reduce((most, each) => Math.max(most, each), 0);
    this.#bundles.add(number);
    return number;
  }
}

function bytesOf({ removed, added }: RangePatch): number {
  return removed.length + added.length;
}

function isWorthwhile(patch: RangePatch, { plain, earlier }: Change): boolean {
  const { base, bundles, patchBytes } = earlier as StoredRange;
  const share = 0.5 + (base.chunk.hash[0] as number) / 256;
  return (
    2 * bytesOf(patch) < plain.length &&
    patchBytes + bytesOf(patch) <= share * plain.length &&
    bundles.length < share * PATCHES_MAX
  );
}
