import { encode } from '@flotilla/bytes/internal';
import { linkedAbort, pause } from '@flotilla/client/internal';
import { checkSize, notReady } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import { HASH_BYTES } from '@flotilla/tenants/internal';
import type { BackupTools } from '../store/backup-place.js';
import { CHUNK_BYTES_MAX, contentChunks } from './content-chunks.js';
import { SPOOLED_CHUNKS, type SpooledChunk, type SpooledPage } from './machine-requests.js';

const PAGE_CHUNKS = 64;
/** A request for a page that is not complete is answered after so long (ms). */
const PAGE_WAIT_MS = 2_000;

/** A temporary file that is gone once it is closed, or once its process has ended. */
export interface SpoolFile {
  append(bytes: Uint8Array): Promise<void>;
  read(offset: number, size: number): Promise<Uint8Array>;
  close(): Promise<void>;
}

export interface SpoolParts {
  readonly openSpool: () => Promise<SpoolFile>;
  readonly tools: Pick<BackupTools, 'sha256'>;
  readonly runtime: Runtime;
}

/** A snapshot on the local disk. A pinned state holds back checkpoints, so it must not wait for a bucket. */
export class SpooledState {
  readonly #parts: SpoolParts;
  /** They stay encoded, which takes a tenth of the memory. */
  readonly #pages: Uint8Array[] = [];
  #file: SpoolFile | undefined;
  #bytes = 0;
  #isComplete = false;
  #failure: { readonly error: unknown } | undefined;
  #progress = new AbortController();

  constructor(parts: SpoolParts) {
    this.#parts = parts;
  }

  async fill(pieces: AsyncIterable<Uint8Array>): Promise<void> {
    const file = (this.#file = await this.#parts.openSpool());
    let page: SpooledChunk[] = [];
    for await (const chunk of contentChunks(pieces)) {
      if (page.length === PAGE_CHUNKS) {
        this.#addPage(page);
        page = [];
      }
      const hash = this.#parts.tools.sha256(chunk).subarray(0, HASH_BYTES);
      page.push({ hash, offset: this.#bytes, size: chunk.length });
      await file.append(chunk);
      this.#bytes += chunk.length;
    }
    this.#isComplete = true;
    this.#addPage(page);
  }

  /** Gives the error to all who ask for a page. */
  fail(error: unknown): void {
    this.#failure = { error };
    this.#progress.abort();
  }

  async page(number: number, signal: AbortSignal): Promise<SpooledPage> {
    if (number >= this.#pages.length) {
      const end = linkedAbort(signal, this.#progress.signal);
      await pause(this.#parts.runtime, PAGE_WAIT_MS, end.signal);
      end.abort();
    }
    if (this.#failure !== undefined) throw this.#failure.error;
    const isLast = this.#isComplete && number === this.#pages.length - 1;
    return { chunks: this.#pages[number], isLast, bytes: this.#bytes };
  }

  async read(offset: number, size: number): Promise<Uint8Array> {
    checkSize('a chunk of a state', size, CHUNK_BYTES_MAX);
    if (this.#file === undefined || offset + size > this.#bytes) throw notReady('this member does not have that chunk');
    return await this.#file.read(offset, size);
  }

  /** Call it when `fill` has ended. Never rejects. */
  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close().catch(() => undefined);
  }

  #addPage(chunks: readonly SpooledChunk[]): void {
    this.#pages.push(encode(SPOOLED_CHUNKS, chunks));
    this.#progress.abort();
    this.#progress = new AbortController();
  }
}
