import { malformedFrame } from '@flotilla/errors/internal';
import type { KvStateMachine } from '@flotilla/kv';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import type { TenantDisk } from '@flotilla/storage/internal';
import { readPages } from '../files/read-pages.js';
import { noteChecksums, ReceivedFile, writeChecksums } from '../files/received-file.js';
import type { TenantFiles } from '../files/tenant-files.js';
import { pathsOf } from '../files/tenant-paths.js';
import type { FileShape } from '../format/change-encoder.js';
import type { LargeChange } from '../format/large-change.js';
import { PAGE_BYTES, PageChecksums, SMALL_PAGES_MAX } from '../format/page-sums.js';
import { FrameReader } from '../format/snapshot-frames.js';
import { Directory, NO_TENANTS } from './directory.js';
import { moveTenant, removeOthers, trustedVersionsOf } from './partial-restore.js';
import { stagedFolderOf } from './large-changes.js';
import type { TenantReplica } from './tenant-replica.js';

/** What a replica has after a snapshot. */
export interface Received {
  readonly directory: Directory;
  readonly largeChanges: readonly LargeChange[];
  /** The tenants whose files differ from their records. They are ahead of the snapshot, or damaged. */
  readonly doubted: readonly string[];
}

/** Syncs run beside the reading, so that the disk never has much to write at once. */
const PATHS_PER_SYNC = 512;
const PAGES_PER_STEP = 2_048;

/** Writes the files of a snapshot beside those of a replica, and then puts them in their place. */
export class SnapshotReceiver {
  readonly #disk: TenantDisk;
  readonly #before: TenantReplica;
  readonly #folder: string;
  readonly #incoming: string;
  readonly #shapes = new Map<string, FileShape>();
  readonly #folders = new Set<string>();
  #unsynced: string[] = [];
  #isPartial = false;
  #databases: readonly string[] = [DEFAULT_MACHINE];

  constructor(disk: TenantDisk, before: TenantReplica) {
    this.#disk = disk;
    this.#before = before;
    this.#folder = before.folder;
    this.#incoming = `${before.folder}/incoming`;
  }

  /**
   * If it throws before `adopt`, the replica has its old files and its old store.
   *
   * @param adopt Called in the step in which the files change places
   */
  async receive(
    chunks: AsyncIterable<Uint8Array>,
    keys: KvStateMachine,
    adopt: (received: Received) => TenantFiles,
  ): Promise<void> {
    const [disk, outgoing] = [this.#disk, `${this.#folder}/outgoing`];
    await removeLeftovers(disk, this.#folder);
    try {
      const reader = await FrameReader.of(chunks);
      if (reader.isPlainStore) this.#databases = [];
      const largeChanges = await this.#readFiles(reader);
      await disk.sync([...this.#unsynced, ...this.#folders, this.#incoming, stagedFolderOf(this.#folder)]);
      const trusted = this.#isPartial ? trustedVersionsOf(this.#before) : new Map<string, number>();
      await keys.restore(reader.store());
      const received = { largeChanges, ...this.#compareWith(new Directory(keys, NO_TENANTS), trusted) };
      const files = this.#isPartial ? this.#replaceSome(received, adopt) : this.#replaceAll(received, adopt);
      for (const key of received.doubted)
        await this.#keepOwnIfRight(files, key, received.directory.get(key) as FileShape, outgoing);
    } finally {
      await removeLeftovers(disk, this.#folder);
    }
  }

  #replaceAll(received: Received, adopt: (received: Received) => TenantFiles): TenantFiles {
    const [disk, tenants] = [this.#disk, this.#before.files.folder];
    if (disk.list(tenants).length > 0) disk.rename(tenants, `${this.#folder}/outgoing`);
    if (this.#shapes.size > 0) disk.rename(this.#incoming, tenants);
    return adopt(received);
  }

  #replaceSome(received: Received, adopt: (received: Received) => TenantFiles): TenantFiles {
    const [disk, { files: old }, doubted] = [this.#disk, this.#before, new Set(received.doubted)];
    const files = adopt(received);
    // The kept files may have changes that no checkpoint has synced.
    files.needSync(old.takeUnsynced());
    for (const key of this.#shapes.keys()) {
      if (doubted.has(key)) moveTenant(disk, key, files.folder, `${this.#folder}/outgoing`);
      moveTenant(disk, key, this.#incoming, files.folder);
      files.needSync([files.pathsOf(key).folder, files.folder]);
    }
    const frozen = [...this.#shapes.keys()].filter((key) => received.directory.hasLeft(key));
    const recorded = Array.from(received.directory.all(), ([key]) => key);
    files.needSync(removeOthers(disk, files.folder, [...recorded, ...frozen]));
    return files;
  }

  /** The sender's copy may be damaged, and this one the last that is not. */
  async #keepOwnIfRight(files: TenantFiles, key: string, { pages, sum }: FileShape, outgoing: string): Promise<void> {
    const [disk, own, paths] = [this.#disk, pathsOf(outgoing, key), files.pathsOf(key)];
    const checksums = new PageChecksums();
    {
      using file = disk.open(own.file);
      if (file?.size !== pages * PAGE_BYTES) return;
      for (let page = 1; page <= pages; page += PAGES_PER_STEP) {
        const bytes = new Uint8Array(Math.min(PAGES_PER_STEP, pages + 1 - page) * PAGE_BYTES);
        noteChecksums(checksums, { page, bytes: readPages(file, page, bytes) });
        // It is needed before the move, and lets other work run.
        await disk.sync([own.file]);
      }
    }
    if (checksums.sum(pages) !== sum) return;
    disk.rename(own.file, paths.file);
    writeChecksums(disk, paths, checksums, pages);
    files.rewritten(key);
    files.trust(key);
  }

  async #readFiles(reader: FrameReader): Promise<readonly LargeChange[]> {
    for (let frame = await reader.next(); ;) {
      if (frame.kind === 'end') return frame.largeChanges;
      if (frame.kind === 'partial') this.#isPartial = true;
      else if (frame.kind === 'databases') this.#databases = frame.names;
      else if (frame.kind === 'tenant') await this.#readTenant(reader, frame.key);
      else if (frame.kind === 'staged') {
        // A change has the same bytes on all replicas, so this cannot harm one that this replica has.
        const path = `${stagedFolderOf(this.#folder)}/${frame.version}`;
        using file = this.#disk.create(path);
        file.write(frame.offset, frame.bytes);
        if (this.#unsynced.at(-1) !== path) this.#unsynced.push(path);
      } else throw misplaced(frame.kind);
      if (this.#unsynced.length >= PATHS_PER_SYNC) await this.#disk.sync(this.#unsynced.splice(0));
      frame = await reader.next();
    }
  }

  async #readTenant(reader: FrameReader, key: string): Promise<void> {
    using file = new ReceivedFile(this.#disk, pathsOf(this.#incoming, key));
    let frame = await reader.next();
    for (; frame.kind === 'piece' || frame.kind === 'packedPiece'; frame = await reader.next()) file.add(frame);
    if (frame.kind !== 'tenantEnd') throw misplaced(frame.kind);
    const { pages } = frame;
    // A backup has begun a tenant that was then removed, or found damaged.
    if (pages === 0) return this.#disk.remove(file.paths.file);
    this.#shapes.set(key, { pages, sum: file.end(pages) });
    this.#unsynced.push(file.paths.file, ...(pages > SMALL_PAGES_MAX ? [file.paths.checksums] : []));
    this.#folders.add(file.paths.folder);
  }

  #compareWith(directory: Directory, trusted: ReadonlyMap<string, number>): Omit<Received, 'largeChanges'> {
    const doubted = [];
    for (const database of this.#databases) directory.include(database);
    for (const [key, record] of directory.all()) {
      const shape = this.#shapes.get(key);
      const isRight =
        shape === undefined
          ? trusted.get(key) === record.version
          : shape.pages === record.pages && shape.sum === record.sum;
      if (!isRight) doubted.push(key);
    }
    return { directory, doubted };
  }
}

/** Removes what a snapshot or a repair has left in the folder of a replica. */
export async function removeLeftovers(disk: TenantDisk, folder: string): Promise<void> {
  for (const name of ['incoming', 'outgoing', 'mending', 'copying', 'kept'])
    await disk.removeFolder(`${folder}/${name}`);
}

function misplaced(kind: string): Error {
  return malformedFrame(`a snapshot of tenants has a frame of the kind ${kind} in the wrong place`);
}
