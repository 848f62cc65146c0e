import { crc32c } from '@flotilla/bytes';
import type { DiskFile } from '@flotilla/storage/internal';
import { readPages } from '../files/read-pages.js';
import type { PageWrite } from '../files/write-pages.js';
import type { CopyStep } from '../format/file-pieces.js';
import { changedPagesOf } from '../format/page-changes.js';
import { PAGE_BYTES, PageChecksums } from '../format/page-sums.js';
import { damagedTenant } from '../format/tenant-errors.js';
import type { TenantRecord } from '../format/tenant-record.js';
import { checkOpen, type TenantReplica } from '../replica/tenant-replica.js';

export const STEP_PAGES = 128;

const PAGE = new Uint8Array(PAGE_BYTES);
/** For the pieces that nobody reads. */
const UNREAD = new Uint8Array(STEP_PAGES * PAGE_BYTES);

/**
 * Reads the file of a tenant in steps, as of its first step. A page that is about to change before its turn is read
 * first, so no writer can outrun it. The result is checked against the tenant's record, and so needs no replica that
 * has caught up.
 */
export class FileReading implements Disposable {
  readonly #replica: TenantReplica;
  readonly #key: string;
  readonly #watch: Disposable;
  readonly #asidePath: string | undefined;
  readonly #checksums = new PageChecksums();
  /** The present checksum of each page that has changed since the first step. */
  readonly #changed = new Map<number, number>();
  /** Has the old content of those pages, each in its place. */
  #aside: DiskFile | undefined;
  #record: TenantRecord | undefined;
  #next = 1;
  /** The file was removed or replaced, or a page could not be set aside. */
  #isLost = false;

  /** @param asidePath A free path on the same disk. Without it, only the checksums are right, and not the pieces */
  constructor(replica: TenantReplica, key: string, asidePath?: string) {
    this.#replica = replica;
    this.#key = key;
    this.#asidePath = asidePath;
    this.#watch = replica.watch(key, (write) => {
      if (this.#record === undefined || this.#isLost) return;
      try {
        if (write === undefined || write.keptPages === 0) this.#isLost = true;
        else this.#setAside(write, this.#record.pages);
      } catch {
        // The write itself meets the same disk, and reports what is wrong with it.
        this.#isLost = true;
      }
    });
  }

  /**
   * A step without pieces waits for a large change to be finished. After `forgotten`, a new reading must begin.
   *
   * @throws {FlotillaError} StorageCorrupt, and the replica then doubts the file; NotReady
   */
  step(): CopyStep {
    const [replica, key] = [this.#replica, this.#key];
    checkOpen(replica);
    replica.directory.checkOwns(key);
    if (this.#isLost) return { kind: 'forgotten' };
    const { file: path } = replica.files.pathsOf(key);
    using file = replica.files.disk.open(path);
    const isFirst = this.#record === undefined;
    if (isFirst && replica.large.isUnfinished(key)) return { kind: 'pieces', pieces: [], record: undefined };
    const record = (this.#record ??= replica.directory.get(key));
    if (record === undefined) return { kind: 'missing' };
    const damaged = (reason: string): Error => (replica.files.doubt(key), damagedTenant(key, path, reason));
    if (file === undefined) throw damaged('it is missing');
    if (isFirst && file.size !== record.pages * PAGE_BYTES) throw damaged('its size is wrong');
    const pieces = [{ page: this.#next, bytes: this.#read(file, Math.min(STEP_PAGES, record.pages + 1 - this.#next)) }];
    if (this.#next <= record.pages) return { kind: 'pieces', pieces, record: undefined };
    if (this.#checksums.sum(record.pages) !== record.sum) throw damaged('its checksum is wrong');
    return { kind: 'pieces', pieces, record };
  }

  /** After the last step: the checksums that the pages must have now. */
  presentChecksums(): PageChecksums {
    for (const [page, checksum] of this.#changed) this.#checksums.set(page, checksum);
    return this.#checksums;
  }

  #read(file: DiskFile, count: number): Uint8Array {
    const length = count * PAGE_BYTES;
    const bytes = this.#asidePath === undefined ? UNREAD.subarray(0, length) : new Uint8Array(length);
    readPages(file, this.#next, bytes);
    for (let at = 0; at < bytes.length; at += PAGE_BYTES, this.#next++) {
      const page = bytes.subarray(at, at + PAGE_BYTES);
      const hasChanged = this.#changed.has(this.#next);
      if (hasChanged && this.#aside !== undefined) readPages(this.#aside, this.#next, page);
      if (!hasChanged || this.#aside !== undefined) this.#checksums.set(this.#next, crc32c(page));
    }
    return bytes;
  }

  #setAside({ changes, pages }: PageWrite, pagesToRead: number): void {
    const { files } = this.#replica;
    using file = files.disk.open(files.pathsOf(this.#key).file);
    const change = (page: number, checksum: number): void => {
      if (page >= this.#next && page <= pagesToRead && !this.#changed.has(page)) {
        this.#checksums.set(page, crc32c(readPages(file, page, PAGE)));
        if (this.#asidePath !== undefined)
          (this.#aside ??= files.disk.create(this.#asidePath)).write((page - 1) * PAGE_BYTES, PAGE);
      }
      this.#changed.set(page, checksum);
    };
    for (const { page, checksum } of changedPagesOf(changes)) change(page, checksum);
    for (let cut = pages + 1; cut <= pagesToRead; cut++) change(cut, 0);
  }

  [Symbol.dispose](): void {
    this.#watch[Symbol.dispose]();
    this.#aside?.[Symbol.dispose]();
    if (this.#aside !== undefined) this.#replica.files.disk.remove(this.#asidePath as string);
  }
}
