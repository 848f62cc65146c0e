import { ByteWriter, crc32c } from '@flotilla/bytes';
import { invariant } from '@flotilla/errors';
import { writePageChange } from './page-changes.js';
import { PAGE_BYTES, SMALL_PAGES_MAX, termOfSum } from './page-sums.js';
import type { TenantRecord } from './tenant-record.js';

/** The size and the sum of a file. */
export type FileShape = Pick<TenantRecord, 'pages' | 'sum'>;

export const NO_FILE: FileShape = { pages: 0, sum: 0 };

/** What a run has done to a file, and the file as it was. */
export interface ChangedFile {
  readonly before: FileShape;
  readonly pages: number;
  /** The pages that were written, ascending. */
  readonly written: ArrayLike<number>;
  /** Fills a page with the new content of `written[at]`. */
  readWritten(at: number, target: Uint8Array): void;
  readOld(page: number, target: Uint8Array): void;
  /** The checksum that an old page must have. */
  checksumOf(page: number): number;
  /** Hears of each new checksum. */
  changed(page: number, checksum: number): void;
  /** The error for an old page with another checksum. */
  damaged(page: number): Error;
}

/** A part of a change, which fits into an entry. */
export interface Chunk {
  /** See `changedPagesOf`. It has a buffer of its own. */
  readonly changes: Uint8Array;
  /** Only the last chunk has it. */
  readonly after: FileShape | undefined;
}

/** A chunk ends at either limit. The second bounds the time that a replica needs for it. */
export interface ChunkLimits {
  readonly bytes: number;
  readonly pages: number;
}

export const CHUNK_LIMITS: ChunkLimits = { bytes: 1_048_576 - 2 * PAGE_BYTES, pages: 256 };

const [OLD, NEW] = [new Uint8Array(PAGE_BYTES), new Uint8Array(PAGE_BYTES)];
/** A writer for each chunk would leave three times its size as garbage, which a thread collects only rarely. */
const WRITER = new ByteWriter(512);

/**
 * Compares the written pages with the old ones, chunk by chunk. It checks each old page, since the difference to a
 * damaged one would damage the good copies.
 */
export class ChangeEncoder {
  readonly #file: ChangedFile;
  readonly #limits: ChunkLimits;
  /** From this page on, all are listed: those that are new, or all if the file gets its second file now. */
  readonly #firstListed: number;
  #sum: number;
  #page = 0;
  #at = 0;
  #hasChanged: boolean;

  constructor(file: ChangedFile, limits: ChunkLimits = CHUNK_LIMITS) {
    const { before, pages } = (this.#file = file);
    this.#limits = limits;
    this.#firstListed = before.pages <= SMALL_PAGES_MAX && pages > SMALL_PAGES_MAX ? 1 : before.pages + 1;
    this.#hasChanged = pages !== before.pages;
    this.#sum = before.sum;
    for (let page = pages + 1; page <= before.pages; page++) this.#sum -= termOfSum(page, file.checksumOf(page));
  }

  /** After the last chunk: whether the file differs at all. */
  get hasChanged(): boolean {
    return this.#hasChanged;
  }

  /** @throws what `damaged` returns */
  next(): Chunk {
    const writer = WRITER;
    writer.truncate(0);
    const { pages } = this.#file;
    for (let count = 0, page = this.#nextPage(); page <= pages; count++, page = this.#nextPage()) {
      if (count === this.#limits.pages || writer.length >= this.#limits.bytes)
        return { changes: writer.view().slice(), after: undefined };
      invariant(page > this.#page, 'a change has each page once, so none depends on an earlier one of the same change');
      this.#encode(writer, (this.#page = page));
    }
    return { changes: writer.view().slice(), after: { pages, sum: this.#sum >>> 0 } };
  }

  #nextPage(): number {
    return Math.min(this.#file.written[this.#at] ?? Infinity, Math.max(this.#page + 1, this.#firstListed));
  }

  #encode(writer: ByteWriter, page: number): void {
    const file = this.#file;
    const isOld = page <= file.before.pages;
    if (isOld) {
      file.readOld(page, OLD);
      const checksum = crc32c(OLD);
      if (checksum !== file.checksumOf(page)) throw file.damaged(page);
      this.#sum -= termOfSum(page, checksum);
    } else OLD.fill(0);
    const isWritten = file.written[this.#at] === page;
    if (isWritten) file.readWritten(this.#at++, NEW);
    const after = isWritten ? NEW : OLD;
    const checksum = crc32c(after);
    this.#sum = (this.#sum + termOfSum(page, checksum)) >>> 0;
    const start = writer.length;
    const hasRuns = writePageChange(writer, { page, checksum }, OLD, after);
    if (!hasRuns && page < this.#firstListed) return writer.truncate(start);
    this.#hasChanged = true;
    file.changed(page, checksum);
  }
}
