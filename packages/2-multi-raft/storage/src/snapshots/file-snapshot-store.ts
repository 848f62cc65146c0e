import { bulkCrc32c, equals } from '@flotilla/bytes';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { FileHandle, Files } from '../files.js';
import type { SnapshotMark } from '../log-engine.js';
import type { SnapshotReadOptions, SnapshotStore, SnapshotWriter, StoredSnapshot } from '../snapshot-store.js';
import { corrupt, failed, invalid } from '../storage-errors.js';
import { FileSnapshotWriter } from './file-snapshot-writer.js';
import { SnapshotFile } from './snapshot-file.js';
import { encodeSnapshotHeader, type SnapshotProgress, type SnapshotTitle } from './snapshot-format.js';

const COMPLETE = /^(\d+)-(\d+)-(\d+)\.snapshot$/;
const PARTIAL = /^(\d+)-(\d+)-(\d+)\.partial$/;
const NO_MEMBERS = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

/** Options for `FileSnapshotStore.open`. */
export interface FileSnapshotStoreOptions {
  readonly files: Files;
  /** The store's own folder, created if missing. The caller must have locked it or a parent folder. */
  readonly folder: string;
  /** Measures the age of partials. */
  readonly runtime?: Pick<Runtime, 'now'>;
}

/**
 * Snapshots as files. Each is written under a temporary name, synced and renamed. See docs/internals/disk-format.md.
 */
export class FileSnapshotStore implements SnapshotStore {
  readonly #files: Files;
  readonly #folder: string;
  readonly #runtime: Pick<Runtime, 'now'>;
  /** Complete snapshots by file name. */
  readonly #complete = new Map<string, StoredSnapshot>();
  /**
   * The complete files whose title could not be read. They are listed with what their names say, and fail each read.
   */
  readonly #damaged = new Map<string, FlotillaError>();
  /** Partials without a writer, with the time of their last use. */
  readonly #partials = new Map<string, number>();
  readonly #writers = new Map<number, SnapshotWriter | 'opening'>();
  /** The files of reads in progress. `close` closes them, which fails the reads. */
  readonly #reading = new Set<Promise<FileHandle>>();
  #isClosed = false;

  private constructor(options: FileSnapshotStoreOptions) {
    this.#files = options.files;
    this.#folder = options.folder;
    this.#runtime = options.runtime ?? systemRuntime;
  }

  /**
   * Opens the store and reads the titles of all snapshots. A damaged one is reported only by `read`.
   *
   * @throws IncompatibleVersion, StorageFailed
   */
  static async open(options: FileSnapshotStoreOptions): Promise<FileSnapshotStore> {
    const { files, folder } = options;
    const store = new FileSnapshotStore(options);
    await files.makeFolder(folder);
    // A process that died may have left a file name that is only in the kernel's cache.
    await files.syncFolder(folder);
    for (const name of await files.list(folder)) {
      if (PARTIAL.test(name)) store.#partials.set(name, store.#runtime.now());
      if (COMPLETE.test(name)) await store.#load(name);
    }
    return store;
  }

  async #load(name: string): Promise<void> {
    const handle = await this.#files.open(`${this.#folder}/${name}`);
    try {
      this.#complete.set(name, await titleOf(await SnapshotFile.read(handle), name));
      this.#damaged.delete(name);
    } catch (error) {
      // A bad sector fails the read.
      if (!isFlotillaError(error, 'StorageCorrupt') && !isFlotillaError(error, 'StorageFailed')) throw error;
      const [group = 0, index = 0, term = 0] = name.split(/[-.]/).map(Number);
      this.#complete.set(name, { group, index, term, confState: NO_MEMBERS, size: 0, checksum: 0 });
      this.#damaged.set(name, error);
    } finally {
      await handle.close();
    }
  }

  async list(): Promise<readonly StoredSnapshot[]> {
    this.#checkOpen('list');
    const newest = new Map<number, StoredSnapshot>();
    for (const snapshot of this.#complete.values()) {
      const best = newest.get(snapshot.group);
      if (best === undefined || isNewer(snapshot, best)) newest.set(snapshot.group, snapshot);
    }
    return [...newest.values()].sort((a, b) => a.group - b.group);
  }

  async reload(snapshot: StoredSnapshot): Promise<StoredSnapshot> {
    this.#checkOpen('reload');
    const name = nameOf(snapshot, 'snapshot');
    if (this.#damaged.has(name)) await this.#load(name);
    return this.#complete.get(name) ?? snapshot;
  }

  async create(
    group: number,
    mark: SnapshotMark,
    options: { readonly resume?: boolean } = {},
  ): Promise<SnapshotWriter> {
    this.#checkOpen('create');
    const { index, term } = mark;
    if (![group, index, term].every((value) => Number.isSafeInteger(value) && value >= 0)) {
      throw invalid('mark', `group, index and term must be safe integers ≥ 0, got ${group}, ${index} and ${term}`);
    }
    if (this.#writers.has(group)) throw invalid('group', `group ${group} already has a snapshot writer`);
    this.#writers.set(group, 'opening');
    try {
      const title: SnapshotTitle = { group, index, term, confState: mark.confState };
      const writer = await this.#open(title, options.resume === true);
      this.#writers.set(group, writer);
      return writer;
    } catch (error) {
      this.#writers.delete(group);
      throw error;
    }
  }

  async *read(
    snapshot: StoredSnapshot,
    options: SnapshotReadOptions = {},
  ): AsyncGenerator<Uint8Array, void, undefined> {
    this.#checkOpen('read');
    const offset = options.offset ?? 0;
    if (!Number.isSafeInteger(offset) || offset < 0 || offset > snapshot.size) {
      throw invalid('offset', `must be from 0 to the snapshot's size of ${snapshot.size}, got ${offset}`);
    }
    const name = nameOf(snapshot, 'snapshot');
    const damage = this.#damaged.get(name);
    if (damage !== undefined) throw damage;
    const path = `${this.#folder}/${name}`;
    const opening = this.#files.open(path);
    this.#reading.add(opening);
    let handle: FileHandle | undefined;
    try {
      handle = await opening;
      const file = await SnapshotFile.read(handle);
      // A read finds all the damage that the next start would.
      const { size } = await titleOf(file, name);
      if (size !== snapshot.size) throw corrupt(path, 0, `expected ${snapshot.size} bytes of content, found ${size}`);
      let checksum = 0;
      let at = 0;
      for await (const piece of file.content(snapshot.size, options.reuse === true)) {
        this.#checkOpen('read');
        checksum = bulkCrc32c(piece, checksum);
        const skipped = Math.min(piece.length, Math.max(0, offset - at));
        at += piece.length;
        // Hold the last piece back until the checksum is verified, so that no reader gets all of a damaged snapshot.
        if (at === snapshot.size && checksum !== snapshot.checksum) break;
        if (skipped < piece.length) yield skipped === 0 ? piece : piece.subarray(skipped);
      }
      if (at !== snapshot.size) throw corrupt(path, file.contentAt + at, `expected ${snapshot.size} bytes of content`);
      if (checksum !== snapshot.checksum) throw corrupt(path, file.contentAt, 'content checksum mismatch');
    } finally {
      this.#reading.delete(opening);
      await handle?.close();
    }
  }

  async prune(group: number, options: { readonly below: number } | { readonly all: true }): Promise<void> {
    this.#checkOpen('prune');
    const below = 'below' in options ? options.below : Number.POSITIVE_INFINITY;
    const names = [...this.#complete].filter(([, snapshot]) => snapshot.group === group && snapshot.index < below);
    const partials = 'all' in options ? [...this.#partials.keys()].filter((name) => groupOf(name) === group) : [];
    for (const [name] of names) {
      await this.#files.remove(`${this.#folder}/${name}`);
      this.#complete.delete(name);
      this.#damaged.delete(name);
    }
    for (const name of partials) await this.#removePartial(name);
    if (names.length + partials.length > 0) await this.#files.syncFolder(this.#folder);
  }

  async sweepPartials(maxAgeMs: number): Promise<number> {
    this.#checkOpen('sweepPartials');
    const now = this.#runtime.now();
    const old = [...this.#partials].filter(([, touched]) => now - touched >= maxAgeMs);
    for (const [name] of old) await this.#removePartial(name);
    if (old.length > 0) await this.#files.syncFolder(this.#folder);
    return old.length;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const writer of this.#writers.values()) if (typeof writer === 'object') await writer.abort({ keep: true });
    for (const opening of this.#reading) await (await opening.catch(() => undefined))?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Opens a writer, on the kept partial if it matches. */
  async #open(title: SnapshotTitle, resume: boolean): Promise<SnapshotWriter> {
    const name = nameOf(title, 'partial');
    const path = `${this.#folder}/${name}`;
    for (const other of this.#partials.keys()) {
      if (groupOf(other) === title.group && !(resume && other === name)) await this.#removePartial(other);
    }
    if (this.#partials.has(name)) {
      const resumed = await this.#resume(path, title);
      if (resumed !== undefined) {
        this.#partials.delete(name);
        return new FileSnapshotWriter(resumed.file, this.#hostOf(title), resumed.progress);
      }
      await this.#removePartial(name);
    }
    const handle = await this.#files.open(path, { create: true });
    try {
      return new FileSnapshotWriter(await SnapshotFile.begin(handle, title), this.#hostOf(title), undefined);
    } catch (error) {
      await handle.close();
      await this.#files.remove(path);
      throw error;
    }
  }

  /** Opens a partial and finds out how much of it is valid; undefined: nothing. */
  async #resume(
    path: string,
    title: SnapshotTitle,
  ): Promise<{ file: SnapshotFile; progress: SnapshotProgress } | undefined> {
    const handle = await this.#files.open(path);
    let resumed: { file: SnapshotFile; progress: SnapshotProgress } | undefined;
    try {
      const file = await SnapshotFile.read(handle);
      const progress = equals(encodeSnapshotHeader(file.title), encodeSnapshotHeader(title))
        ? await durableProgress(file)
        : undefined;
      if (progress !== undefined) resumed = { file, progress };
    } catch (error) {
      // The header may not have reached the disk, so a partial can have any content.
      if (!isFlotillaError(error, 'StorageCorrupt') && !isFlotillaError(error, 'IncompatibleVersion')) throw error;
    } finally {
      if (resumed === undefined) await handle.close();
    }
    return resumed;
  }

  #hostOf(title: SnapshotTitle): ConstructorParameters<typeof FileSnapshotWriter>[1] {
    const partial = nameOf(title, 'partial');
    return {
      publish: async (snapshot) => {
        const name = nameOf(title, 'snapshot');
        await this.#files.rename(`${this.#folder}/${partial}`, `${this.#folder}/${name}`);
        await this.#files.syncFolder(this.#folder);
        this.#complete.set(name, snapshot);
        this.#damaged.delete(name);
      },
      release: async (outcome) => {
        this.#writers.delete(title.group);
        if (outcome === 'kept') {
          await this.#files.syncFolder(this.#folder);
          this.#partials.set(partial, this.#runtime.now());
        }
        if (outcome === 'dropped') await this.#files.remove(`${this.#folder}/${partial}`);
      },
    };
  }

  async #removePartial(name: string): Promise<void> {
    await this.#files.remove(`${this.#folder}/${name}`);
    this.#partials.delete(name);
  }

  #checkOpen(operation: string): void {
    if (this.#isClosed) throw failed(operation, this.#folder, 'the snapshot store is closed');
  }
}

/** The furthest progress that matches the content. */
async function durableProgress(file: SnapshotFile): Promise<SnapshotProgress | undefined> {
  for (const progress of await file.progress()) {
    if ((await file.checksumOf(progress.size)) === progress.checksum) return progress;
  }
  return undefined;
}

/** The title of a complete file. Its name, header and progress must agree. */
async function titleOf(file: SnapshotFile, name: string): Promise<StoredSnapshot> {
  const { size, checksum } = await file.completed();
  const own = nameOf(file.title, 'snapshot');
  if (own !== name) throw corrupt(file.handle.path, 0, `the header belongs to ${own}`);
  return { ...file.title, size, checksum };
}

function nameOf({ group, index, term }: Pick<SnapshotTitle, 'group' | 'index' | 'term'>, kind: string): string {
  return `${group}-${index}-${term}.${kind}`;
}

function groupOf(name: string): number {
  return Number(name.slice(0, name.indexOf('-')));
}

function isNewer(a: StoredSnapshot, b: StoredSnapshot): boolean {
  return a.index > b.index || (a.index === b.index && a.term > b.term);
}
