import { equals } from '@flotilla/bytes';
import type { Runtime } from '@flotilla/runtime';
import { damagedObject } from '../format/backup-errors.js';
import type { PointFacts } from '../format/index-format.js';
import { type IndexKind, indexName, type IndexName } from '../format/object-names.js';
import type { OpenSeries } from './open-series.js';
import { PackWriter } from './pack-writer.js';

/** The cluster gives out the numbers of indexes. Both calls reject once another member has become the writer. */
export interface IndexNumbers {
  claim(): Promise<Pick<IndexName, 'number' | 'token'>>;
  /** Call it when the index is in the store. */
  confirm(index: IndexName): Promise<void>;
}

export interface OutputLimits {
  /** A pack is uploaded once it has so many bytes. */
  readonly packBytes: number;
  /** A run that has uploaded so many bytes, or has taken so long, saves its progress in a partial index. */
  readonly partialBytes: number;
  readonly partialMs: number;
}

export const OUTPUT_LIMITS: OutputLimits = {
  packBytes: 4 * 1_048_576,
  partialBytes: 256 * 1_048_576,
  partialMs: 30_000,
};

export interface OutputParts {
  readonly numbers: IndexNumbers;
  readonly limits: OutputLimits;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
}

/** What one run uploads: its packs, and then the indexes that refer to them. */
export class RunOutput {
  readonly open: OpenSeries;
  readonly packs: PackWriter;
  readonly #parts: OutputParts;
  readonly #packsBefore: number;
  readonly #indexes = { count: 0, bytes: 0 };
  #saved: { readonly atMs: number; readonly bytes: number };
  #isSaving = false;
  /** A later index may name this one as its parent. So after a failure, every later index fails too. */
  #lastIndex: Promise<unknown> = Promise.resolve();

  constructor(open: OpenSeries, parts: OutputParts) {
    const { runtime, signal, limits } = parts;
    const { series, entries } = open;
    this.open = open;
    this.packs = new PackWriter({ series, entries, runtime, signal, packBytes: limits.packBytes }, open.packs);
    this.#parts = parts;
    this.#packsBefore = open.packs;
    this.#saved = { atMs: runtime.now(), bytes: 0 };
  }

  get limits(): OutputLimits {
    return this.#parts.limits;
  }

  get uploaded(): { readonly objects: number; readonly bytes: number } {
    const { count, bytes } = this.#indexes;
    return { objects: this.packs.count - this.#packsBefore + count, bytes: this.packs.bytes + bytes };
  }

  /** Call it after each step of a copy. It waits for a slow store, and saves the progress from time to time. */
  async keepPace(): Promise<void> {
    const { runtime, limits } = this.#parts;
    await this.packs.whenReady();
    const isDue =
      this.packs.bytes >= this.#saved.bytes + limits.partialBytes ||
      runtime.now() >= this.#saved.atMs + limits.partialMs;
    if (!isDue || this.#isSaving) return;
    this.#isSaving = true;
    await this.saveProgress();
    this.#isSaving = false;
  }

  /** A successor then repeats only what was done since. */
  async saveProgress(): Promise<void> {
    const { runtime } = this.#parts;
    await this.writeIndex('partial', Math.floor(runtime.wallClock()), undefined);
    this.#saved = { atMs: runtime.now(), bytes: this.packs.bytes };
  }

  /** Copies may go on meanwhile. Their later changes belong to the next index. */
  writeIndex(kind: IndexKind, timeMs: number, point: PointFacts | undefined): Promise<IndexName> {
    const written = this.#lastIndex.then(() => this.#writeIndex(kind, timeMs, point));
    this.#lastIndex = written;
    return written;
  }

  async #writeIndex(kind: IndexKind, timeMs: number, point: PointFacts | undefined): Promise<IndexName> {
    const { numbers, signal } = this.#parts;
    const { open } = this;
    const { series } = open;
    const { store } = series.place;
    const index = indexName({ ...(await numbers.claim()), timeMs, kind });
    const flushed = this.packs.flush();
    open.packs = this.packs.count;
    const { packs, checkedPacks } = open;
    const content = { name: index.name, point, packs, checkedPacks, ...open.entries.takeChanges(index.name) };
    // An index must never be visible before one of its packs.
    const [bytes] = await Promise.all([series.encodeIndex(content), flushed]);
    const path = series.indexPath(index.name);
    this.packs.keep(packs);
    await store.put(path, bytes, signal);
    const stored = await store.get(path, signal);
    if (stored === undefined || !equals(stored, bytes))
      throw damagedObject(store.name, path, 'the store does not return what was just written');
    await numbers.confirm(index);
    this.#indexes.count++;
    this.#indexes.bytes += bytes.length;
    return index;
  }
}
