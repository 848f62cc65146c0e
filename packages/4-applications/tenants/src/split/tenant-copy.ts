// The copy reads the parent's files while entries change them, and notes which pages it must read again. No hard link
// would do: a replay in the parent would overwrite the child's newer pages.
import type { ChildCopy, CopyTarget, StateMachine } from '@flotilla/cluster/internal';
import { readPages } from '../files/read-pages.js';
import { noteChecksums, writeChecksums } from '../files/received-file.js';
import { TenantFiles } from '../files/tenant-files.js';
import type { PageWrite } from '../files/write-pages.js';
import { changedPagesOf } from '../format/page-changes.js';
import { PAGE_BYTES, PageChecksums, SMALL_PAGES_MAX } from '../format/page-sums.js';
import { type TenantRecord, vshardOfTenant } from '../format/tenant-record.js';
import { checkOpen, type TenantReplica } from '../replica/tenant-replica.js';
import { foldersOfVshards, tenantsInFolder } from './files-of-vshards.js';

/** The pages of one step. Opening the files of a tenant counts as a few. */
const STEP_PAGES = 128;
const OPENING_PAGES = 8;
/** Syncs run between the steps, so that the disk never has much to write at once. */
const PAGES_PER_SYNC = 4_096;

/** The pages of a file that the copy lacks. */
interface Missing {
  /** This page and all later ones. */
  from: number;
  readonly pages: Set<number>;
}

/** What the child has of a file. */
interface Copied {
  pages: number;
  readonly checksums: PageChecksums;
}

/** Whether a tenant's file in the child is as its record says. */
export type IsCopied = (key: string, record: TenantRecord) => boolean;

/** Gives a child's new machine the held fork, and lets it keep the files that are in its folder. */
export type AdoptFork = (child: StateMachine, held: AsyncIterable<Uint8Array>, isCopied: IsCopied) => Promise<void>;

/** Copies the files of the leaving tenants into the child's folder. */
export class TenantCopy implements ChildCopy {
  copiedBytes = 0;
  readonly #parent: TenantReplica;
  readonly #leaving: ReadonlySet<number>;
  readonly #target: CopyTarget;
  readonly #adopt: AdoptFork;
  readonly #missing = new Map<string, Missing>();
  readonly #copied = new Map<string, Copied>();
  readonly #buffer = new Uint8Array(STEP_PAGES * PAGE_BYTES);
  readonly #watching: Disposable;
  #files: TenantFiles | undefined;
  #pages = { inStep: 0, unsynced: 0 };

  constructor(parent: TenantReplica, vshards: readonly number[], target: CopyTarget, adopt: AdoptFork) {
    this.#parent = parent;
    this.#leaving = new Set(vshards);
    this.#target = target;
    this.#adopt = adopt;
    this.#watching = parent.files.watch((key, write) => this.#changed(key, write));
  }

  /** @param write Undefined if the whole file is new, or gone */
  #changed(key: string, write: PageWrite | undefined): void {
    if (!this.#leaving.has(vshardOfTenant(key))) return;
    const from = write === undefined ? 1 : Math.min(write.keptPages, write.pages) + 1;
    const missing = this.#missing.get(key) ?? { from, pages: new Set() };
    this.#missing.set(key, missing);
    missing.from = Math.min(missing.from, from);
    for (const { page } of write === undefined ? [] : changedPagesOf(write.changes))
      if (page < missing.from) missing.pages.add(page);
  }

  async catchUp(): Promise<void> {
    const files = (this.#files ??= await this.#begin());
    for (const key of Array.from(this.#missing.keys())) {
      // A tenant that keeps changing waits for the next pass, so that this one ends.
      for (let pages = this.#lackingPagesOf(key); pages >= 0 && this.#missing.has(key); pages -= STEP_PAGES) {
        checkOpen(this.#parent);
        await this.#paced(files, OPENING_PAGES + this.#copySome(files, key));
      }
    }
    await this.#sync(files);
    checkOpen(this.#parent);
  }

  async finish(held: AsyncIterable<Uint8Array>): Promise<void> {
    do await this.catchUp();
    while (this.#missing.size > 0);
    await this.#adopt(await this.#target.open(), held, (key, { pages, sum }) => {
      const copied = this.#copied.get(key);
      return copied?.pages === pages && copied.checksums.sum(pages) === sum;
    });
  }

  async #begin(): Promise<TenantFiles> {
    const { files: source } = this.#parent;
    const files = new TenantFiles(source.disk, await this.#target.emptyFolder(), []);
    for (const folder of foldersOfVshards(source, (vshard) => this.#leaving.has(vshard))) {
      for (const key of tenantsInFolder(source, folder)) this.#changed(key, undefined);
      await this.#paced(files, OPENING_PAGES);
    }
    return files;
  }

  #lackingPagesOf(key: string): number {
    const { files } = this.#parent;
    const { from, pages } = this.#missing.get(key) as Missing;
    using file = files.disk.open(files.pathsOf(key).file);
    // The changed pages and the end of the file take separate steps.
    return STEP_PAGES + pages.size + Math.max(0, pagesOf(file?.size ?? 0) + 1 - from);
  }

  /** Returns the number of pages that it has copied. */
  #copySome(files: TenantFiles, key: string): number {
    const [{ disk }, paths, missing] = [files, files.pathsOf(key), this.#missing.get(key) as Missing];
    using source = disk.open(this.#parent.files.pathsOf(key).file);
    if (source === undefined) {
      this.#missing.delete(key);
      this.#copied.delete(key);
      files.remove(key);
      return 0;
    }
    const known = this.#copied.get(key);
    const copied = known ?? { pages: 0, checksums: new PageChecksums() };
    this.#copied.set(key, copied);
    const pages = pagesOf(source.size);
    using target = disk.create(paths.file);
    const copy = (page: number, count: number): void => {
      const bytes = readPages(source, page, this.#buffer.subarray(0, count * PAGE_BYTES));
      noteChecksums(copied.checksums, { page, bytes });
      target.write((page - 1) * PAGE_BYTES, bytes);
    };
    let changed = 0;
    for (const page of missing.pages) {
      missing.pages.delete(page);
      if (page <= pages) copy(page, 1);
      if (++changed === STEP_PAGES) break;
    }
    // A file that a write has made longer than its last copy has no pages to keep there.
    missing.from = Math.min(missing.from, copied.pages + 1);
    const count = Math.max(0, Math.min(STEP_PAGES - changed, pages + 1 - missing.from));
    if (count > 0) copy(missing.from, count);
    missing.from += count;
    this.copiedBytes += (Math.min(pages, missing.from - 1) - copied.pages) * PAGE_BYTES;
    const [wasLarge, isWhole] = [copied.pages > SMALL_PAGES_MAX, missing.pages.size === 0 && missing.from > pages];
    copied.pages = Math.min(pages, missing.from - 1);
    if (target.size > pages * PAGE_BYTES) target.resize(pages * PAGE_BYTES);
    if (isWhole) {
      this.#missing.delete(key);
      writeChecksums(disk, paths, copied.checksums, pages);
    }
    if (wasLarge && copied.pages <= SMALL_PAGES_MAX) disk.remove(paths.checksums);
    // Syncing a folder costs as much as syncing a file, so that is left out where no name has changed.
    if (known !== undefined && copied.pages <= SMALL_PAGES_MAX && !wasLarge) files.needSync([paths.file]);
    else files.rewritten(key);
    return changed + count;
  }

  async #paced(files: TenantFiles, pages: number): Promise<void> {
    this.#pages.inStep += pages;
    this.#pages.unsynced += pages;
    if (this.#pages.unsynced >= PAGES_PER_SYNC) return await this.#sync(files);
    if (this.#pages.inStep < STEP_PAGES) return;
    this.#pages.inStep = 0;
    await this.#target.pause();
  }

  async #sync(files: TenantFiles): Promise<void> {
    const paths = files.takeUnsynced();
    this.#pages = { inStep: 0, unsynced: 0 };
    if (paths.length > 0) await files.disk.sync(paths);
    await this.#target.pause();
  }

  [Symbol.dispose](): void {
    this.#watching[Symbol.dispose]();
  }
}

function pagesOf(bytes: number): number {
  return Math.ceil(bytes / PAGE_BYTES);
}
