import { invariant, notReady } from '@flotilla/errors/internal';
import type { TenantFiles } from '../files/tenant-files.js';
import type { PageWrite } from '../files/write-pages.js';
import type { Change, TenantEntry } from '../format/tenant-entry.js';
import { vshardOfTenant } from '../format/tenant-record.js';
import type { Directory } from './directory.js';
import { KeptFiles } from './kept-files.js';
import type { LargeChanges } from './large-changes.js';

/** A write to the file of a tenant. Only that of an ordinary change has a `base`. */
export interface AppliedWrite extends PageWrite {
  readonly base: number | undefined;
}

/** Hears of each write to a file before it happens, and of its removal. It must not throw. */
export type FileWatcher = (write: AppliedWrite | undefined) => void;

const NO_WORK = (): void => undefined;

interface ReplicaParts {
  readonly group: number;
  readonly folder: string;
  readonly removedAt: number;
  readonly directory: Directory;
  readonly files: TenantFiles;
  readonly large: LargeChanges;
  readonly released: (path: string) => void;
}

/**
 * The tenants of one replica, from its opening or its last snapshot on. Only `apply` and a repair write their files.
 */
export class TenantReplica {
  readonly group: number;
  readonly folder: string;
  readonly directory: Directory;
  readonly files: TenantFiles;
  readonly large: LargeChanges;
  readonly kept: KeptFiles;
  /** See `Checkpoint`. */
  removedAt: number;
  /** False once it is closed or replaced. */
  isOpen: boolean = true;
  /** Whether it has replayed the log since it was opened. Until then, a file may mix old and new pages. */
  isCaughtUp: boolean = false;
  /** Whether the calls of a tenant have been running for a while, as last seen. */
  hasLongRun: boolean = false;
  /** Whether its disk is near the reserve, as last seen. */
  wantsShortLog: boolean = false;
  /**
   * The `filesRevision` of its last checkpoint. See `PartialSnapshots`. A power cut during the installation of a
   * snapshot loses later changes, and the log that could replay them.
   */
  base = 0;
  readonly #released: (path: string) => void;
  readonly #watchers = new Map<string, Set<FileWatcher>>();
  #appliedIndex = 0;

  constructor(parts: ReplicaParts) {
    this.group = parts.group;
    this.folder = parts.folder;
    this.removedAt = parts.removedAt;
    this.directory = parts.directory;
    this.files = parts.files;
    this.large = parts.large;
    this.kept = new KeptFiles(parts.files, parts.directory, parts.folder);
    this.#released = parts.released;
  }

  /** The revision of the store up to which its files have all changes. */
  get filesRevision(): number {
    const { directory, large } = this;
    const unfinished = large.all.filter(({ key }) => large.isUnfinished(key));
    const before = unfinished.map(({ key }) => directory.revisionOf(key) - 1);
    return directory.isEmpty ? 0 : Math.max(0, Math.min(directory.revision, ...before));
  }

  /** Returns false if the entry was computed from another state, and has changed nothing. */
  apply(entry: TenantEntry, index: number): boolean {
    invariant(this.isOpen, 'a replica applies nothing after a failed write, until it is opened anew');
    invariant(index > this.#appliedIndex, 'only entries write the files of tenants, once each and in their order');
    this.#appliedIndex = index;
    const { key } = entry;
    const { large } = this;
    // The entry was computed before a fork. The child would never get it.
    if (this.directory.hasLeft(key)) return false;
    if (entry.kind === 'stage') return large.stage(key, entry.version, entry.chunk, entry.changes);
    if (entry.kind === 'finish') return this.#finish(key);
    if (large.isUnfinished(key)) return false;
    if (entry.kind === 'drop') {
      if (large.of(key)?.version === entry.version) large.end(key);
      return true;
    }
    if (entry.base !== (this.directory.get(key)?.version ?? 0)) return false;
    // Rows and keys apply together or not at all, so both are checked before either is written.
    const writeWork = entry.work === undefined ? NO_WORK : this.directory.writerOfWork(key, entry.work);
    if (writeWork === undefined) return false;
    if (entry.kind === 'commit' && !large.commit(key, entry.record.version, entry.chunks, entry.keptPages))
      return false;
    writeWork();
    switch (entry.kind) {
      case 'confirm':
        if (entry.work !== undefined) this.directory.store.commit();
        return true;
      case 'remove':
        this.#remove(key, index);
        return true;
      case 'commit':
        this.#note(entry, index);
        return true;
      case 'change':
        large.end(key);
        this.#note(entry, index);
        this.#write(key, {
          base: entry.base,
          keptPages: entry.keptPages,
          pages: entry.record.pages,
          changes: entry.changes,
        });
        return true;
    }
  }

  /** Brings the files of the leaving vShards to the state of their records. No entry changes them again. */
  freeze(vshards: readonly number[]): void {
    const leaving = new Set(vshards);
    for (const { key } of this.large.all) {
      if (!leaving.has(vshardOfTenant(key))) continue;
      while (this.#finish(key));
      this.large.end(key);
    }
  }

  #note({ key, base, record, keptPages }: Change, index: number): void {
    const hasItsPages = keptPages === 0 || keptPages === this.directory.get(key)?.pages;
    invariant(hasItsPages, 'a change keeps all pages of the content from which it was computed, or none');
    this.kept.beforeChange(key);
    this.directory.set(key, record);
    // All pages will be written anew.
    if (keptPages === 0) this.files.trust(key);
    // What it replaces must leave the disks too.
    if (keptPages === 0 && base !== 0) this.removedAt = index;
  }

  #finish(key: string): boolean {
    const chunk = this.large.takeChunk(key);
    const pages = this.directory.get(key)?.pages;
    if (chunk === undefined || pages === undefined) return false;
    if (chunk.changes === undefined) this.files.doubt(key);
    this.#write(key, {
      base: undefined,
      keptPages: chunk.keptPages,
      pages,
      changes: chunk.changes ?? new Uint8Array(0),
    });
    return true;
  }

  #write(key: string, write: AppliedWrite): void {
    if (this.kept.beforeWrite(key, write)) this.release(key);
    this.#tell(key, write);
    this.files.write(key, write);
  }

  #remove(key: string, index: number): void {
    this.large.end(key);
    this.kept.beforeChange(key);
    this.kept.beforeWrite(key, undefined);
    this.directory.set(key, undefined);
    this.files.remove(key);
    this.removedAt = index;
    this.release(key);
    this.#tell(key, undefined);
  }

  /** The file of a tenant has gone, or another has taken its name. */
  release(key: string): void {
    this.#released(this.files.pathsOf(key).file);
  }

  /** The files in a folder are about to go. */
  releaseFolder(path: string): void {
    checkOpen(this);
    this.#released(`${path}/`);
  }

  watch(key: string, watcher: FileWatcher): Disposable {
    const watchers = this.#watchers.get(key) ?? new Set();
    this.#watchers.set(key, watchers.add(watcher));
    return {
      [Symbol.dispose]: () => {
        if (watchers.delete(watcher) && watchers.size === 0) this.#watchers.delete(key);
      },
    };
  }

  #tell(key: string, write: AppliedWrite | undefined): void {
    for (const watcher of this.#watchers.get(key) ?? []) watcher(write);
  }

  close(): void {
    if (this.isOpen) this.#released(this.files.folder);
    this.isOpen = false;
  }
}

/** @throws {FlotillaError} NotReady */
export function checkOpen({ isOpen, group }: TenantReplica): void {
  if (!isOpen) throw replicaClosed(group);
}

export function replicaClosed(group: number): Error {
  return notReady(`the replica of group ${group} on this member is closed, or is getting a snapshot`);
}
