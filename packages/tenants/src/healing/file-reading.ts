import { readOrZeros } from '@flotilla/storage/internal';
import { noteChecksums } from '../files/received-file.js';
import type { CopyStep, Piece } from '../format/file-pieces.js';
import { changedPagesOf } from '../format/page-changes.js';
import { PAGE_BYTES, PageChecksums } from '../format/page-sums.js';
import { damagedTenant } from '../format/tenant-errors.js';
import { checkOpen } from '../replica/replicas.js';
import type { TenantReplica } from '../replica/tenant-replica.js';

export const STEP_PAGES = 128;

/**
 * Reads the file of a tenant in steps, while it changes. A page that changes after it was read is read again, so the
 * result is the file as of the last step. It is checked against the tenant's record, and so needs no exact replica.
 */
export class FileReading implements Disposable {
  readonly checksums: PageChecksums = new PageChecksums();
  readonly #replica: TenantReplica;
  readonly #key: string;
  readonly #watch: Disposable;
  readonly #changed = new Set<number>();
  #next = 1;

  constructor(replica: TenantReplica, key: string) {
    this.#replica = replica;
    this.#key = key;
    this.#watch = replica.watch(key, (write) => {
      for (const { page } of write === undefined ? [] : changedPagesOf(write.changes))
        if (page < this.#next) this.#changed.add(page);
    });
  }

  /**
   * A step without pieces waits for a large change to be finished.
   *
   * @throws {FlotillaError} StorageCorrupt, and the replica then doubts the file; NotReady
   */
  step(): Exclude<CopyStep, { kind: 'forgotten' }> {
    const [replica, key] = [this.#replica, this.#key];
    checkOpen(replica);
    const record = replica.directory.get(key);
    if (record === undefined) return { kind: 'missing' };
    if (replica.large.isUnfinished(key)) return { kind: 'pieces', pieces: [], record: undefined };
    const { file: path } = replica.files.pathsOf(key);
    using file = replica.files.disk.open(path);
    const pieces = this.#rangesToRead(record.pages).map(([page, count]): Piece => {
      const piece = { page, bytes: readOrZeros(file, (page - 1) * PAGE_BYTES, new Uint8Array(count * PAGE_BYTES)) };
      noteChecksums(this.checksums, piece);
      return piece;
    });
    if (this.#next <= record.pages || this.#changed.size > 0) return { kind: 'pieces', pieces, record: undefined };
    if (file?.size === record.pages * PAGE_BYTES && this.checksums.sum(record.pages) === record.sum)
      return { kind: 'pieces', pieces, record };
    replica.files.doubt(key);
    throw damagedTenant(key, path, file === undefined ? 'it is missing' : 'its checksum is wrong');
  }

  #rangesToRead(pages: number): (readonly [page: number, count: number])[] {
    const count = Math.max(0, Math.min(STEP_PAGES, pages + 1 - this.#next));
    const ranges: (readonly [number, number])[] = count === 0 ? [] : [[this.#next, count]];
    this.#next += count;
    let left = STEP_PAGES - count;
    for (const page of this.#changed) {
      if (page <= pages && left-- === 0) break;
      this.#changed.delete(page);
      if (page <= pages) ranges.push([page, 1]);
    }
    return ranges;
  }

  [Symbol.dispose](): void {
    this.#watch[Symbol.dispose]();
  }
}
