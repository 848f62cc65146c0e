import type { TenantDisk } from '@flotilla/storage/internal';
import { SMALL_PAGES_MAX } from '../format/page-sums.js';
import { pathsOf, type TenantPaths } from './tenant-paths.js';
import { type PageWrite, writePages } from './write-pages.js';

/** Hears of a change of a file. It must not throw. @param write Undefined if the whole file is new, or gone */
type FilesWatcher = (key: string, write: PageWrite | undefined) => void;

/** The files of the tenants of one replica. It knows which of them need a sync, and which may be damaged. */
export class TenantFiles {
  readonly disk: TenantDisk;
  readonly folder: string;
  readonly #groupFolder: string;
  #unsynced = new Set<string>();
  /** The pages that had a wrong checksum after their last change. That is normal during a replay. */
  readonly #wrongPages = new Map<string, Set<number>>();
  /** The tenants that must be checked whole. */
  readonly #doubted: Set<string>;
  readonly #watchers = new Set<FilesWatcher>();

  /** @param groupFolder That of the replica */
  constructor(disk: TenantDisk, groupFolder: string, doubted: Iterable<string>) {
    this.disk = disk;
    this.#groupFolder = groupFolder;
    this.folder = `${groupFolder}/tenants`;
    this.#doubted = new Set(doubted);
  }

  pathsOf(key: string): TenantPaths {
    return pathsOf(this.folder, key);
  }

  /** Whether a split is copying some of them. */
  get isWatched(): boolean {
    return this.#watchers.size > 0;
  }

  watch(watcher: FilesWatcher): Disposable {
    this.#watchers.add(watcher);
    return { [Symbol.dispose]: () => void this.#watchers.delete(watcher) };
  }

  write(key: string, write: PageWrite): void {
    for (const watcher of this.#watchers) watcher(key, write);
    const paths = this.pathsOf(key);
    const { keptPages, pages } = write;
    this.#unsynced.add(paths.file);
    if (pages > SMALL_PAGES_MAX) this.#unsynced.add(paths.checksums);
    // Also if the names are there: a process that was killed may have left them only in the kernel's cache.
    if (keptPages === 0 || keptPages > SMALL_PAGES_MAX !== pages > SMALL_PAGES_MAX) this.#renamed(paths);
    let wrong = this.#wrongPages.get(key);
    writePages(this.disk, paths, write, (page, isRight) => {
      if (isRight) wrong?.delete(page);
      else (wrong ??= new Set()).add(page);
    });
    if (pages < keptPages) for (const page of wrong ?? []) if (page > pages) wrong?.delete(page);
    if (wrong !== undefined && wrong.size > 0) this.#wrongPages.set(key, wrong);
    else this.#wrongPages.delete(key);
  }

  remove(key: string): void {
    for (const watcher of this.#watchers) watcher(key, undefined);
    const paths = this.pathsOf(key);
    this.disk.remove(paths.file);
    this.disk.remove(paths.checksums);
    this.#renamed(paths);
    this.trust(key);
    for (const kept of this.#foldersSetAside()) {
      const { file, checksums } = pathsOf(`${kept}/tenants`, key);
      for (const path of [file, checksums]) this.disk.remove(path);
    }
  }

  /** Those that the host has kept of earlier replicas, such as `group-1.kept-1`. A split may have moved a tenant. */
  #foldersSetAside(): string[] {
    const parentEnd = this.#groupFolder.lastIndexOf('/');
    const parent = this.#groupFolder.slice(0, parentEnd);
    const paths = this.disk.list(parent).map((name) => `${parent}/${name}`);
    return paths.filter((path) => /\.kept-\d+$/.test(path));
  }

  /** The files of a tenant were written in another way than by `write`. */
  rewritten(key: string): void {
    for (const watcher of this.#watchers) watcher(key, undefined);
    const paths = this.pathsOf(key);
    this.#unsynced.add(paths.file).add(paths.checksums);
    this.#renamed(paths);
  }

  #renamed({ folder }: TenantPaths): void {
    this.#unsynced.add(folder).add(this.folder);
  }

  needSync(paths: readonly string[]): void {
    for (const path of paths) this.#unsynced.add(path);
  }

  /** The paths that a checkpoint must sync. If it does not, the replica must be opened anew. */
  takeUnsynced(): string[] {
    const paths = [...this.#unsynced];
    this.#unsynced = new Set();
    return paths;
  }

  doubt(key: string): void {
    this.#doubted.add(key);
  }

  trust(key: string): void {
    this.#doubted.delete(key);
    this.#wrongPages.delete(key);
  }

  isDoubted(key: string): boolean {
    return this.#doubted.has(key) || this.#wrongPages.has(key);
  }

  get doubted(): string[] {
    return [...new Set([...this.#doubted, ...this.#wrongPages.keys()])];
  }
}
