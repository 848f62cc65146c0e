import { concat } from '@flotilla/bytes';
import type { Runtime } from '@flotilla/runtime';
import { type Chunk, PACK, packKey } from '../format/entries.js';
import { packName, randomToken } from '../format/object-names.js';
import type { IndexEntries } from '../store/index-entries.js';
import type { Series } from '../store/series.js';

/** So many packs are uploaded at once. */
const UPLOADS_MAX = 4;

export interface PackParts {
  readonly series: Series;
  readonly entries: IndexEntries;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
  /** A pack is uploaded once it has so many bytes. */
  readonly packBytes: number;
}

/** Collects the chunks of one run in packs, and uploads these in the background. */
export class PackWriter {
  /** How many packs the series has, without the open one. */
  count: number;
  /** The size of the packs whose upload has begun. */
  bytes = 0;
  readonly #parts: PackParts;
  /** One that has failed stays, so that every later wait fails too. */
  readonly #uploads = new Set<Promise<void>>();
  /** By number: the paths of the packs to which no index may refer yet. */
  readonly #unindexed = new Map<number, string>();
  #open: Uint8Array[] = [];
  #openBytes = 0;

  constructor(parts: PackParts, count: number) {
    this.#parts = parts;
    this.count = count;
  }

  add(hash: Uint8Array, sealed: Uint8Array): Chunk {
    const chunk = { hash, pack: this.count, offset: this.#openBytes, length: sealed.length };
    this.#open.push(sealed);
    this.#openBytes += sealed.length;
    if (this.#openBytes >= this.#parts.packBytes) this.#upload();
    return chunk;
  }

  /** Waits until more chunks may be added. */
  async whenReady(): Promise<void> {
    while (this.#uploads.size >= UPLOADS_MAX) await Promise.race(this.#uploads);
  }

  /** Closes the open pack at once. Resolves when all chunks that were added so far are durable. */
  async flush(): Promise<void> {
    if (this.#open.length > 0) this.#upload();
    await Promise.all(this.#uploads);
  }

  /** Call it before an index with the first `count` packs is sent, since that may arrive whatever the store answers. */
  keep(count: number): void {
    for (const number of this.#unindexed.keys()) if (number < count) this.#unindexed.delete(number);
  }

  /**
   * After a failed run, deletes the packs that no index has. They would use up the space of the next run. Never
   * rejects.
   */
  async discard(): Promise<void> {
    const { series, signal } = this.#parts;
    await Promise.allSettled(this.#uploads);
    try {
      for (const path of this.#unindexed.values()) await series.place.store.delete(path, signal);
    } catch {
      // They go with their series.
    }
  }

  #upload(): void {
    const { series, entries, runtime, signal } = this.#parts;
    const { store, tools } = series.place;
    const [name, bytes] = [packName(this.count, randomToken(runtime)), concat(this.#open)];
    this.#unindexed.set(this.count, series.packPath(name));
    entries.set(packKey(this.count++), PACK, { name, size: bytes.length, sha256: tools.sha256(bytes) });
    [this.#open, this.#openBytes] = [[], 0];
    this.bytes += bytes.length;
    const upload = store.put(series.packPath(name), bytes, signal);
    this.#uploads.add(upload);
    upload.then(
      () => this.#uploads.delete(upload),
      () => undefined,
    );
  }
}
