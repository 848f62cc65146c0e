import type { Command, ForkedState, PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import { type Erasable, innerOf, type PartialSnapshots, type RunningAhead } from '@flotilla/cluster/internal';
import { FlotillaError, invariant, isFlotillaError } from '@flotilla/errors';
import type { KvStateMachine } from '@flotilla/kv';
import type { Split } from '@flotilla/routing';
import type { TenantDisk } from '@flotilla/storage/internal';
import { TenantFiles } from '../files/tenant-files.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import { encodeFrames, FrameReader } from '../format/snapshot-frames.js';
import { decodeEntry, isTenantEntry } from '../format/tenant-entry.js';
import { vshardOfTenant } from '../format/tenant-record.js';
import { leftFoldersOf } from '../split/files-of-vshards.js';
import type { IsCopied } from '../split/tenant-copy.js';
import { TenantForks } from '../split/tenant-forks.js';
import { readCheckpoint, writeCheckpoint } from './checkpoint-file.js';
import { Directory, NO_TENANTS } from './directory.js';
import { LargeChanges } from './large-changes.js';
import type { SnapshotBases } from './snapshot-bases.js';
import { type Received, removeLeftovers, SnapshotReceiver } from './snapshot-receiver.js';
import { pinSnapshot } from './snapshot-source.js';
import { TenantReplica } from './tenant-replica.js';

/** The result of an entry that was applied has no bytes. */
const [APPLIED, OUTDATED] = [new Uint8Array(0), Uint8Array.of(1)];

/** The records that one step of a measurement reads. */
const RECORDS_PER_STEP = 512;

/** What the state machines of one member share. */
export interface FileHost {
  readonly disk: TenantDisk;
  /** Undefined for a member that does not run. */
  readonly bases?: SnapshotBases;
  /** Resolves once the member's folder says that its groups keep files. */
  readonly markFolder: () => Promise<void>;
  /** Lets other work run. */
  readonly pause: () => Promise<void>;
  /** Hears that a file, or all files in a folder, must no longer be kept open. */
  readonly released: (path: string) => void;
  /** Hears of each entry of a tenant. */
  readonly changing: (key: string) => void;
  /** Hears that tenants have left a group. */
  readonly forked?: () => void;
}

/**
 * The state machine of a group that keeps files: its store, and a file for each tenant, which entries change byte by
 * byte. It knows nothing of SQLite. docs/internals/tenants.md has the rules that make it safe in a crash.
 */
export class TenantMachine implements StateMachine, RunningAhead, Erasable {
  /** @internal */
  readonly leavesCommandsUnchanged = true;
  readonly erasable: Erasable = this;
  readonly runningAhead: RunningAhead = this;
  readonly diskForks: TenantForks = new TenantForks({
    parent: () => this.#opened(),
    opened: () => this.replica,
    folderOf: (child) => (innerOf(child) as TenantMachine).#opened().folder,
    async adopt(child, held, isCopied) {
      const machine = innerOf(child) as TenantMachine;
      machine.#isCopied = isCopied;
      await child.restore(held).finally(() => (machine.#isCopied = undefined));
    },
  });
  fileEntries = 0;
  readonly #keys: KvStateMachine;
  readonly #host: FileHost;
  #replica: TenantReplica | undefined;
  /** That of the snapshot that is being pinned. */
  #base = 0;
  /** Set while a child gets the store for the files that were copied into its folder. */
  #isCopied: IsCopied | undefined;
  /** The files whose last checkpoint is still running, or has failed. It has taken the paths that need a sync. */
  readonly #withOpenCheckpoint = new WeakSet<TenantFiles>();

  constructor(keys: KvStateMachine, host: FileHost) {
    this.#keys = keys;
    this.#host = host;
  }

  /** Undefined while it is closed. A snapshot brings a new one. */
  get replica(): TenantReplica | undefined {
    return this.#replica?.isOpen === true ? this.#replica : undefined;
  }

  get bytes(): number {
    return this.#keys.bytes;
  }

  get mayLag(): boolean {
    return this.#keys.mayLag;
  }

  get wantsCheckpoint(): boolean {
    return this.replica?.large.outweigh(this.bytes) === true;
  }

  get wantsShortLog(): boolean {
    return this.replica?.wantsShortLog === true;
  }

  get hasLongWork(): boolean {
    return this.replica?.hasLongRun === true;
  }

  get partialSnapshots(): PartialSnapshots | undefined {
    const bases = this.#host.bases;
    if (bases === undefined) return undefined;
    return {
      baseOf: (peer) => bases.of(peer, this.#opened().group),
      restoredBytes: (base) => this.#opened().directory.pagesChangedAfter(base) * PAGE_BYTES,
      since: (base, pin) => {
        this.#base = base;
        try {
          return pin();
        } finally {
          this.#base = 0;
        }
      },
    };
  }

  get eraseThrough(): number {
    return this.replica?.removedAt ?? 0;
  }

  erased(index: number): void {
    if (this.#replica?.removedAt === index) this.#replica.removedAt = 0;
  }

  /** Reads no tenant's file. They may be ahead of the checkpoint, and the log makes them right again. */
  async open({ group, folder }: { readonly group: number; readonly folder: string }): Promise<Uint8Array | undefined> {
    const { disk } = this.#host;
    await this.#host.markFolder();
    const checkpoint = await readCheckpoint({ ...this.#host, folder }, (store) => this.#keys.restore(store));
    const { totals = NO_TENANTS, largeChanges = [], doubted = [], removedAt = 0 } = checkpoint ?? {};
    await removeLeftovers(disk, folder);
    this.#adopt({ group, folder, removedAt }, { directory: new Directory(this.#keys, totals), largeChanges, doubted });
    const replica = this.#opened();
    replica.base = replica.filesRevision;
    return checkpoint?.record;
  }

  #adopt(
    { group, folder, removedAt }: Pick<TenantReplica, 'group' | 'folder' | 'removedAt'>,
    { directory, largeChanges, doubted }: Received,
  ): TenantFiles {
    this.#replica?.close();
    const files = new TenantFiles(this.#host.disk, folder, doubted);
    const large = new LargeChanges(this.#host.disk, folder, largeChanges);
    this.#replica = new TenantReplica({
      group,
      folder,
      removedAt,
      directory,
      files,
      large,
      released: this.#host.released,
    });
    return files;
  }

  refusal(command: Uint8Array): FlotillaError | undefined {
    return isTenantEntry(command) ? undefined : this.#keys.refusal(command);
  }

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    const replica = this.#opened();
    try {
      const results: Uint8Array[] = [];
      let first = 0;
      const applyKeysBefore = (end: number): void => {
        if (first < end) results.push(...this.#keys.apply(commands.slice(first, end)));
        first = end + 1;
      };
      for (const [at, { data, index }] of commands.entries()) {
        if (!isTenantEntry(data)) continue;
        applyKeysBefore(at);
        const entry = decodeEntry(data);
        this.fileEntries++;
        this.#host.changing(entry.key);
        results.push(replica.apply(entry, index) ? APPLIED : OUTDATED);
      }
      // An empty call tells the listeners of the store about the new records too.
      return results.concat(this.#keys.apply(commands.slice(first)));
    } catch (error) {
      // A file may have half of a change.
      this.#replica?.close();
      throw error;
    }
  }

  pinCheckpoint(): (record: Uint8Array) => Promise<void> {
    const replica = this.#opened();
    const { folder, directory, files, large, removedAt, isOpen, filesRevision } = replica;
    invariant(isOpen, 'no checkpoint covers files that may have half of a change');
    invariant(!this.#withOpenCheckpoint.has(files), 'a checkpoint begins only after the last one has synced its files');
    this.#withOpenCheckpoint.add(files);
    const state = { totals: directory.totals(), largeChanges: large.all, doubted: files.doubted, removedAt };
    const staged = large.takeForCheckpoint();
    const unsynced = [...files.takeUnsynced(), ...staged.unsynced];
    const pinned = this.#keys.snapshot();
    return async (record) => {
      try {
        await writeCheckpoint({ ...this.#host, folder }, { ...state, record }, pinned.read(), unsynced);
        this.#withOpenCheckpoint.delete(files);
        replica.base = filesRevision;
        for (const path of staged.removable()) this.#host.disk.remove(path);
      } catch (error) {
        throw asFinal(error, folder);
      } finally {
        pinned.release();
      }
    };
  }

  checkpoint(record: Uint8Array): Promise<void> {
    return this.pinCheckpoint()(record);
  }

  snapshot(): PinnedSnapshot {
    const replica = this.#opened();
    if (!this.#hasFiles) return this.#keys.snapshot();
    return pinSnapshot(this.#keys, replica.files, replica, this.#base);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const before = this.#opened();
    if (this.#isCopied !== undefined) return await this.#adoptFork(before, chunks, this.#isCopied);
    // The snapshot may follow the removal of a tenant that this server's log still has.
    const address = {
      group: before.group,
      folder: before.folder,
      removedAt: before.directory.isEmpty ? before.removedAt : 1,
    };
    await new SnapshotReceiver(this.#host.disk, before).receive(chunks, this.#keys, (received) =>
      this.#adopt(address, received),
    );
  }

  /** A tenant whose copy differs from its record is fetched from another replica of the child, as after any damage. */
  async #adoptFork(before: TenantReplica, chunks: AsyncIterable<Uint8Array>, isCopied: IsCopied): Promise<void> {
    const reader = await FrameReader.of(chunks);
    const first = await reader.next();
    if (first.kind === 'databases') await reader.next();
    await this.#keys.restore(reader.store());
    const directory = new Directory(this.#keys, NO_TENANTS);
    for (const database of first.kind === 'databases' ? first.names : []) directory.include(database);
    const doubted = [...directory.all()].flatMap(([key, record]) => (isCopied(key, record) ? [] : [key]));
    this.#adopt(before, { directory, largeChanges: [], doubted });
  }

  get #hasFiles(): boolean {
    const { directory, large, files } = this.#opened();
    return !directory.isEmpty || large.all.length > 0 || leftFoldersOf(files, directory.store.splits).length > 0;
  }

  /** The forked state is a snapshot without files, which names its databases. The files stay, frozen. */
  fork(split: Split): ForkedState {
    const replica = this.#opened();
    const { databases: names } = replica.directory;
    try {
      replica.freeze(split.vshards);
    } catch (error) {
      // A file may have half of a change.
      replica.close();
      throw error;
    }
    const store = this.#keys.fork(split);
    replica.directory.forked();
    this.#host.forked?.();
    // A member that keeps no files can restore only a plain store.
    if (names.length === 0) return store;
    return {
      async *read() {
        yield* encodeFrames([
          { kind: 'databases', names },
          { kind: 'end', largeChanges: [] },
        ]);
        yield* store.read();
      },
      release: () => store.release(),
    };
  }

  *vshardSizes(): Iterable<ReadonlyMap<number, number>> {
    yield* this.#keys.vshardSizes();
    let [sizes, records] = [new Map<number, number>(), 0];
    for (const [key, { pages }] of this.#opened().directory.all()) {
      const vshard = vshardOfTenant(key);
      sizes.set(vshard, (sizes.get(vshard) ?? 0) + pages * PAGE_BYTES);
      if (++records % RECORDS_PER_STEP !== 0) continue;
      yield sizes;
      sizes = new Map();
    }
    yield sizes;
  }

  keyspaceSizes(): Iterable<ReadonlyMap<number, number>> {
    return this.#keys.keyspaceSizes();
  }

  get isShortOfMemory(): boolean {
    return this.#keys.isShortOfMemory;
  }

  repaired(wallClockMs: number): void {
    this.#keys.repaired(wallClockMs);
  }

  async close(): Promise<void> {
    this.#replica?.close();
  }

  #opened(): TenantReplica {
    invariant(this.#replica !== undefined, 'a machine on disk is opened first');
    return this.#replica;
  }
}

/** After a failed sync, a later one proves nothing. So not even a full disk lets the host repeat a checkpoint. */
function asFinal(cause: unknown, path: string): unknown {
  if (!isFlotillaError(cause, 'StorageFull')) return cause;
  return new FlotillaError('StorageFailed', {
    message: cause.message,
    details: { operation: 'checkpoint', path },
    cause,
  });
}
