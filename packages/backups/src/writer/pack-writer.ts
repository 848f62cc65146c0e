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

  #upload(): void {
    const { series, entries, runtime, signal } = this.#parts;
    const { store, tools } = series.place;
    const [name, bytes] = [packName(this.count, randomToken(runtime)), concat(this.#open)];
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
