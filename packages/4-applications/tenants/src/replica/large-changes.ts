import { bulkCrc32c, ByteReader, ByteWriter } from '@flotilla/bytes';
import { invariant } from '@flotilla/errors';
import { readOrZeros, type TenantDisk } from '@flotilla/storage/internal';
import type { LargeChange } from '../format/large-change.js';
import { CHECKSUM_BYTES } from '../format/page-sums.js';

/** A checkpoint of such a store costs about as much as one chunk. */
const SMALL_STORE_BYTES = 1_048_576;

/** New buffers of this size would cause a full garbage collection for every few chunks. */
const CHUNK = new ByteWriter(0);
let readBuffer = new Uint8Array(0);

/** The large changes of one replica, at most one for each tenant. The files take no part in any decision. */
export class LargeChanges {
  readonly folder: string;
  readonly #disk: TenantDisk;
  readonly #byKey: Map<string, LargeChange>;
  #unsynced = new Set<string>();
  /** The files of changes that have ended. A replay needs them until the next checkpoint. */
  #ended: string[] = [];
  #endedBytes = 0;

  /** @param groupFolder That of the replica */
  constructor(disk: TenantDisk, groupFolder: string, changes: readonly LargeChange[]) {
    this.#disk = disk;
    this.folder = stagedFolderOf(groupFolder);
    this.#byKey = new Map(changes.map((change) => [change.key, change]));
    const live = new Set(changes.map(({ version }) => String(version)));
    for (const name of disk.list(this.folder)) if (!live.has(name)) this.#ended.push(`${this.folder}/${name}`);
    if (this.#ended.length > 0) this.#endedBytes = Infinity;
  }

  get all(): LargeChange[] {
    return [...this.#byKey.values()];
  }

  /** Whether the files of ended changes are worth a checkpoint, which writes the whole store to free them. */
  outweigh(storeBytes: number): boolean {
    return this.#ended.length > 0 && storeBytes <= Math.max(SMALL_STORE_BYTES, this.#endedBytes);
  }

  of(key: string): LargeChange | undefined {
    return this.#byKey.get(key);
  }

  /** Whether the tenant's record is ahead of its file. */
  isUnfinished(key: string): boolean {
    return this.#byKey.get(key)?.progress !== undefined;
  }

  pathOf({ version }: Pick<LargeChange, 'version'>): string {
    return `${this.folder}/${version}`;
  }

  /** Returns false unless it is the next chunk. A first one replaces any change that is not committed. */
  stage(key: string, version: number, chunk: number, changes: Uint8Array): boolean {
    const known = this.#byKey.get(key);
    const ends = known?.version === version ? known.ends : [];
    if (known?.progress !== undefined || chunk !== ends.length) return false;
    const [start, path] = [ends.at(-1) ?? 0, this.pathOf({ version })];
    if (chunk === 0) {
      this.end(key);
      // A replay finds the file of its first run.
      this.#ended = this.#ended.filter((each) => each !== path);
    }
    CHUNK.reset();
    CHUNK.u32(bulkCrc32c(changes));
    CHUNK.raw(changes);
    using file = this.#disk.create(path);
    file.write(start, CHUNK.view());
    this.#unsynced.add(path).add(this.folder);
    this.#byKey.set(key, { key, version, ends: [...ends, start + CHUNK.length], progress: undefined });
    return true;
  }

  /** Returns false unless all chunks are there. */
  commit(key: string, version: number, chunks: number, keptPages: number): boolean {
    const known = this.#byKey.get(key);
    if (known?.version !== version || known.ends.length !== chunks || known.progress !== undefined) return false;
    this.#byKey.set(key, { ...known, progress: { keptPages, done: 0 } });
    return true;
  }

  /**
   * Takes the next chunk of an unfinished tenant. Its `changes` are valid until the next call. It has none if its file
   * is damaged.
   */
  takeChunk(key: string): { readonly keptPages: number; readonly changes: Uint8Array | undefined } | undefined {
    const known = this.#byKey.get(key);
    if (known?.progress === undefined) return undefined;
    const { keptPages, done } = known.progress;
    invariant(done < known.ends.length, 'a large change ends with its last chunk');
    const [start = 0, end = 0] = [known.ends[done - 1], known.ends[done]];
    using file = this.#disk.open(this.pathOf(known));
    if (readBuffer.length < end - start) readBuffer = new Uint8Array(end - start);
    const bytes = readOrZeros(file, start, readBuffer.subarray(0, end - start));
    const changes = bytes.subarray(CHECKSUM_BYTES);
    if (done + 1 === known.ends.length) this.end(key);
    else this.#byKey.set(key, { ...known, progress: { keptPages, done: done + 1 } });
    return { keptPages, changes: new ByteReader(bytes).u32() === bulkCrc32c(changes) ? changes : undefined };
  }

  end(key: string): void {
    const known = this.#byKey.get(key);
    if (known === undefined) return;
    this.#byKey.delete(key);
    this.#ended.push(this.pathOf(known));
    this.#endedBytes += known.ends.at(-1) ?? 0;
  }

  /** What a checkpoint must sync, and the files that it may remove once it is durable. */
  takeForCheckpoint(): { readonly unsynced: string[]; readonly removable: () => string[] } {
    const [unsynced, ended] = [[...this.#unsynced], this.#ended];
    [this.#unsynced, this.#ended, this.#endedBytes] = [new Set(), [], 0];
    // A file that a start has found may belong to a change that the replay has reached since.
    const isInUse = (path: string): boolean =>
      this.#ended.includes(path) || this.all.some((change) => this.pathOf(change) === path);
    return { unsynced, removable: () => ended.filter((path) => !isInUse(path)) };
  }
}

export function stagedFolderOf(groupFolder: string): string {
  return `${groupFolder}/staged`;
}
