import { crc32c } from '@flotilla/bytes';
import type { DiskFile, TenantDisk } from '@flotilla/storage/internal';
import type { Piece } from '../format/file-pieces.js';
import { PAGE_BYTES, PageChecksums, SMALL_PAGES_MAX } from '../format/page-sums.js';
import type { TenantPaths } from './tenant-paths.js';

/** Notes the checksums of the pages of a piece. */
export function noteChecksums(checksums: PageChecksums, { page, bytes }: Piece): void {
  for (let at = 0; at < bytes.length; at += PAGE_BYTES)
    checksums.set(page + at / PAGE_BYTES, crc32c(bytes, 0, at, at + PAGE_BYTES));
}

/** Gives a large file its second one, without a sync. */
export function writeChecksums(disk: TenantDisk, paths: TenantPaths, checksums: PageChecksums, pages: number): void {
  if (pages <= SMALL_PAGES_MAX) return;
  using file = disk.create(paths.checksums);
  const bytes = checksums.bytes(pages);
  file.resize(bytes.length);
  file.write(0, bytes);
}

/** Makes a tenant's files from pieces, without a sync. */
export class ReceivedFile implements Disposable {
  readonly paths: TenantPaths;
  readonly #disk: TenantDisk;
  readonly #file: DiskFile;
  readonly #checksums = new PageChecksums();

  constructor(disk: TenantDisk, paths: TenantPaths) {
    this.paths = paths;
    this.#disk = disk;
    this.#file = disk.create(paths.file);
  }

  add(piece: Piece): void {
    noteChecksums(this.#checksums, piece);
    this.#file.write((piece.page - 1) * PAGE_BYTES, piece.bytes);
  }

  /** Returns the sum of the pages. */
  end(pages: number): number {
    this.#file.resize(pages * PAGE_BYTES);
    writeChecksums(this.#disk, this.paths, this.#checksums, pages);
    return this.#checksums.sum(pages);
  }

  [Symbol.dispose](): void {
    this.#file[Symbol.dispose]();
  }
}
