import { concat } from '@flotilla/bytes';
import type { Command, PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import type { Erasable, PartialSnapshots, RunningAhead } from '@flotilla/cluster/internal';
import { FlotillaError, invariant, isFlotillaError } from '@flotilla/errors';
import type { KvStateMachine } from '@flotilla/kv';
import type { TenantDisk } from '@flotilla/storage/internal';
import { TenantFiles } from '../files/tenant-files.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import { decodeEntry, isTenantEntry } from '../format/tenant-entry.js';
import { readCheckpoint, writeCheckpoint } from './checkpoint-file.js';
import { Directory, NO_TENANTS } from './directory.js';
import { LargeChanges } from './large-changes.js';
import type { SnapshotBases } from './snapshot-bases.js';
import { type Received, removeLeftovers, SnapshotReceiver } from './snapshot-receiver.js';
import { pinSnapshot } from './snapshot-source.js';
import { TenantReplica } from './tenant-replica.js';

/** The result of an entry that was applied has no bytes. */
const [APPLIED, OUTDATED] = [new Uint8Array(0), Uint8Array.of(1)];
/** An entry of a few bytes may write 1 MiB, or read cold pages. */
const ENTRIES_PER_TURN = 32;

/**
 * The state machine of a group with tenants: a file for each, which entries change byte by byte, and a small store for
 * their records and for idempotency keys. It knows nothing of SQLite. docs/internals/tenants.md has the rules that make
 * it safe in a crash.
 */
export class TenantMachine implements StateMachine, RunningAhead, Erasable {
  readonly erasable: Erasable = this;
  readonly runningAhead: RunningAhead = this;
  readonly entriesPerTurn: number = ENTRIES_PER_TURN;
  readonly #keys: KvStateMachine;
  readonly #disk: TenantDisk;
  readonly #released: (path: string) => void;
  readonly #bases: SnapshotBases | undefined;
  #replica: TenantReplica | undefined;
  /** That of the snapshot that is being pinned. */
  #base = 0;
  /** The files whose last checkpoint is still running, or has failed. It has taken the paths that need a sync. */
  readonly #withOpenCheckpoint = new WeakSet<TenantFiles>();

  /** @param released Hears that a file, or all files in a folder, must no longer be kept open */
  constructor(keys: KvStateMachine, disk: TenantDisk, released: (path: string) => void, bases?: SnapshotBases) {
    this.#bases = bases;
    this.#keys = keys;
    this.#disk = disk;
    this.#released = released;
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
    return this.replica?.large.hasEndedFiles === true;
  }

  get wantsShortLog(): boolean {
    return this.replica?.wantsShortLog === true;
  }

  get hasLongWork(): boolean {
    return this.replica?.hasLongRun === true;
  }

  get unfitLeaders(): readonly number[] {
    return this.replica?.unfitLeaders ?? [];
  }

  get partialSnapshots(): PartialSnapshots | undefined {
    const bases = this.#bases;
    if (bases?.mayUse('partialSnapshots') !== true) return undefined;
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
    const disk = this.#disk;
    const checkpoint = readCheckpoint(disk, folder);
    const { totals = NO_TENANTS, largeChanges = [], doubted = [], removedAt = 0, store } = checkpoint ?? {};
    if (store !== undefined) await this.#keys.restore(oneChunk(store));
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
    this.#closeReplica();
    const files = new TenantFiles(this.#disk, folder, doubted);
    const large = new LargeChanges(this.#disk, folder, largeChanges);
    this.#replica = new TenantReplica({ group, folder, removedAt, directory, files, large, released: this.#released });
    return files;
  }

  refusal(command: Uint8Array): FlotillaError | undefined {
    return isTenantEntry(command) ? undefined : this.#keys.refusal(command);
  }

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    const replica = this.#opened();
    try {
      return commands.map((command) => {
        if (!isTenantEntry(command.data)) return this.#keys.apply([command])[0] as Uint8Array;
        return replica.apply(decodeEntry(command.data), command.index) ? APPLIED : OUTDATED;
      });
    } catch (error) {
      // A file may have half of a change.
      this.#closeReplica();
      throw error;
    } finally {
      // That tells the listeners of the store about the new records.
      this.#keys.apply([]);
    }
  }

  pinCheckpoint(): (record: Uint8Array) => Promise<void> {
    const replica = this.#opened();
    const { folder, directory, files, large, removedAt, isOpen, filesRevision } = replica;
    invariant(isOpen, 'no checkpoint covers files that may have half of a change');
    invariant(!this.#withOpenCheckpoint.has(files), 'a checkpoint begins only after the last one has synced its files');
    this.#withOpenCheckpoint.add(files);
    const totals = { pages: directory.pages, byMigrations: new Map(directory.byMigrations) };
    const state = { totals, largeChanges: large.all, doubted: files.doubted, removedAt };
    const staged = large.takeForCheckpoint();
    const unsynced = [...files.takeUnsynced(), ...staged.unsynced];
    const pinned = this.#keys.snapshot();
    return async (record) => {
      try {
        const chunks = [];
        for await (const chunk of pinned.read()) chunks.push(chunk);
        const store = concat(chunks);
        await writeCheckpoint(this.#disk, folder, { ...state, record, store }, unsynced);
        this.#withOpenCheckpoint.delete(files);
        replica.base = filesRevision;
        for (const path of staged.removable()) this.#disk.remove(path);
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
    const { files, large } = this.#opened();
    return pinSnapshot(this.#keys, files, large, {
      base: this.#base,
      zeroRuns: this.#bases?.mayUse('packedPages') === true,
    });
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const before = this.#opened();
    // The snapshot may follow the removal of a tenant that this server's log still has.
    const address = {
      group: before.group,
      folder: before.folder,
      removedAt: before.directory.pages > 0 ? 1 : before.removedAt,
    };
    await new SnapshotReceiver(this.#disk, before).receive(chunks, this.#keys, (received) =>
      this.#adopt(address, received),
    );
  }

  repaired(wallClockMs: number): void {
    this.#keys.repaired(wallClockMs);
  }

  async close(): Promise<void> {
    this.#closeReplica();
  }

  #closeReplica(): void {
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

async function* oneChunk(bytes: Uint8Array): AsyncGenerator<Uint8Array, void, undefined> {
  yield bytes;
}
