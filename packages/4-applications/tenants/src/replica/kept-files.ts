// A backup copies files long after its moment, while commands change them. With each file from a moment of its own, a
// restore could show a write without an earlier one. So after the moment, a replica keeps what a change would destroy:
// the old pages, or the whole file if that is removed or replaced.
//
// A backup asks for a version of a file, and checks what it gets. So nothing here has to be durable or complete.
import { crc32c } from '@flotilla/bytes';
import { readPages } from '../files/read-pages.js';
import type { TenantFiles } from '../files/tenant-files.js';
import type { PageWrite } from '../files/write-pages.js';
import { changedPagesOf } from '../format/page-changes.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import type { TenantRecord } from '../format/tenant-record.js';
import type { Directory } from './directory.js';

const PAGE = new Uint8Array(PAGE_BYTES);

/** One version of a tenant's file. */
interface KeptFile {
  readonly record: TenantRecord;
  /** The first and the last revision of the store at which the tenant had this version. */
  readonly revisions: readonly [from: number, to: number];
  /** The file with the pages that have changed since, each at its own position, and their checksums. */
  readonly aside: string;
  readonly checksums: Map<number, number>;
  /** The file with all other pages, once that is no longer the tenant's own. */
  former: string | undefined;
}

/** The earlier versions of one replica's files that running backups may still ask for. */
export class KeptFiles {
  readonly #files: TenantFiles;
  readonly #directory: Directory;
  readonly #folder: string;
  /** The revision of each backup, by the id of its moment. */
  readonly #moments = new Map<number, number>();
  readonly #byKey = new Map<string, readonly KeptFile[]>();
  #count = 0;

  /** @param groupFolder That of the replica */
  constructor(files: TenantFiles, directory: Directory, groupFolder: string) {
    this.#files = files;
    this.#directory = directory;
    this.#folder = `${groupFolder}/kept`;
  }

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  /** @param revision Undefined once the backup no longer needs this group */
  keep(moment: number, revision: number | undefined): void {
    if (revision !== undefined) return void this.#moments.set(moment, revision);
    if (!this.#moments.delete(moment)) return;
    for (const key of this.#byKey.keys()) this.#drop(key, ({ revisions }) => !this.#isWanted(revisions));
  }

  #isWanted([from, to]: KeptFile['revisions']): boolean {
    return [...this.#moments.values()].some((revision) => from <= revision && revision <= to);
  }

  /** Call it before a tenant's record changes. */
  beforeChange(key: string): void {
    const record = this.#moments.size === 0 ? undefined : this.#directory.get(key);
    if (record === undefined) return;
    const revisions = [this.#directory.revisionOf(key), this.#directory.revision] as const;
    if (!this.#isWanted(revisions)) return;
    const kept = { record, revisions, aside: this.#newPath(), checksums: new Map(), former: undefined };
    this.#byKey.set(key, [...(this.#byKey.get(key) ?? []), kept]);
  }

  /**
   * Call it before a tenant's file changes. Returns whether it has moved that file away.
   *
   * @param write Undefined for a removal
   */
  beforeWrite(key: string, write: PageWrite | undefined): boolean {
    const following = this.#byKey.get(key)?.filter(({ former }) => former === undefined);
    if (following === undefined || following.length === 0) return false;
    try {
      if (write !== undefined && write.keptPages > 0) {
        for (const kept of following) this.#setAside(key, kept, write);
        return false;
      }
      const former = this.#newPath();
      this.#files.disk.rename(this.#files.pathsOf(key).file, former);
      for (const kept of following) kept.former = former;
      return true;
    } catch {
      // The backup turns to another replica. The write itself meets the same disk, and reports what is wrong with it.
      this.#drop(key, (kept) => following.includes(kept));
      return false;
    }
  }

  #setAside(key: string, { record, aside, checksums }: KeptFile, write: PageWrite): void {
    const pages = Array.from(changedPagesOf(write.changes), ({ page }) => page);
    for (let cut = write.pages + 1; cut <= record.pages; cut++) pages.push(cut);
    const unsaved = pages.filter((page) => page <= record.pages && !checksums.has(page));
    if (unsaved.length === 0) return;
    using source = this.#files.disk.open(this.#files.pathsOf(key).file);
    using target = this.#files.disk.create(aside);
    for (const page of unsaved) {
      checksums.set(page, crc32c(readPages(source, page, PAGE)));
      target.write((page - 1) * PAGE_BYTES, PAGE);
    }
  }

  /** Up to `count` pages of a version, from `first` on. Undefined if it is neither the present one nor kept. */
  read(key: string, version: number, first: number, count: number): Uint8Array | undefined {
    const { disk } = this.#files;
    const kept = this.#byKey.get(key)?.find(({ record }) => record.version === version);
    const record = kept?.record ?? this.#directory.get(key);
    if (record?.version !== version || first < 1 || first > record.pages) return undefined;
    using file = disk.open(kept?.former ?? this.#files.pathsOf(key).file);
    if (file === undefined && kept?.former !== undefined) return undefined;
    const bytes = readPages(file, first, new Uint8Array(Math.min(count, record.pages + 1 - first) * PAGE_BYTES));
    using aside = kept && disk.open(kept.aside);
    for (let [at, page] = [0, first]; kept !== undefined && at < bytes.length; at += PAGE_BYTES, page++) {
      const checksum = kept.checksums.get(page);
      if (checksum !== undefined && crc32c(readPages(aside, page, bytes.subarray(at, at + PAGE_BYTES))) !== checksum)
        return undefined;
    }
    return bytes;
  }

  #drop(key: string, isDropped: (kept: KeptFile) => boolean): void {
    const all = this.#byKey.get(key) ?? [];
    const left = all.filter((kept) => !isDropped(kept));
    if (left.length === 0) this.#byKey.delete(key);
    else this.#byKey.set(key, left);
    const pathsOf = (list: readonly KeptFile[]): string[] =>
      list.flatMap(({ aside, former }) => [aside, former ?? aside]);
    try {
      const needed = new Set(pathsOf(left));
      for (const path of new Set(pathsOf(all))) if (!needed.has(path)) this.#files.disk.remove(path);
    } catch {
      // The next start removes them.
    }
  }

  #newPath(): string {
    return `${this.#folder}/${this.#count++}`;
  }
}
