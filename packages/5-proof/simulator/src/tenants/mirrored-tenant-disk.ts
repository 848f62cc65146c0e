import type { TemporaryFolder } from '@flotilla/sqlite-engine/internal/temporary';
import type { MachineFolders } from '@flotilla/storage';
import { type DiskFile, failed, readOrZeros, type TenantDisk } from '@flotilla/storage/internal';
import type { SimulatedTenantDisk } from './simulated-tenant-disk.js';

/**
 * The simulated files of one process, with a copy in a real folder for SQLite. Each change is made to both, so an open
 * connection sees what it would see on a real disk. Only the simulated files outlive the process.
 */
export class MirroredTenantDisk implements TenantDisk {
  readonly #simulated: SimulatedTenantDisk;
  readonly #mirror: TemporaryFolder;
  readonly #copies = new Set<DiskFile>();
  #hasEnded = false;

  constructor(simulated: SimulatedTenantDisk, mirror: TemporaryFolder) {
    this.#simulated = simulated;
    this.#mirror = mirror;
    for (const [path, file] of simulated.root.files()) {
      using copy = mirror.disk.create(this.realPathOf(path));
      copy.write(0, readOrZeros(simulated.open(path), 0, new Uint8Array(file.size)));
    }
  }

  realPathOf(path: string): string {
    return `${this.#mirror.path}/${path}`;
  }

  open(path: string): DiskFile | undefined {
    return this.#simulated.open(path);
  }

  create(path: string): DiskFile {
    this.#checkAlive(path);
    const [file, copy] = [this.#simulated.create(path), this.#mirror.disk.create(this.realPathOf(path))];
    this.#copies.add(copy);
    const change = (step: (each: DiskFile) => void): void => {
      this.#checkAlive(path);
      for (const each of [file, copy]) step(each);
    };
    return {
      get size() {
        return file.size;
      },
      read: (position, target) => file.read(position, target),
      write: (position, bytes) => change((each) => each.write(position, bytes)),
      resize: (size) => change((each) => each.resize(size)),
      [Symbol.dispose]: () => {
        if (this.#copies.delete(copy)) copy[Symbol.dispose]();
      },
    };
  }

  remove(path: string): void {
    this.#checkAlive(path);
    this.#simulated.remove(path);
    this.#mirror.disk.remove(this.realPathOf(path));
  }

  rename(from: string, to: string): void {
    this.#checkAlive(from);
    const { disk } = this.#mirror;
    // A folder that has had no file in this process has no copy.
    const hasCopy = this.open(from) !== undefined || disk.list(this.realPathOf(from)).length > 0;
    this.#simulated.rename(from, to);
    if (hasCopy) disk.rename(this.realPathOf(from), this.realPathOf(to));
  }

  list(folder: string): readonly string[] {
    return this.#simulated.list(folder);
  }

  async removeFolder(folder: string): Promise<void> {
    this.#checkAlive(folder);
    await Promise.all([this.#simulated.removeFolder(folder), this.#mirror.disk.removeFolder(this.realPathOf(folder))]);
  }

  sync(paths: readonly string[]): Promise<void> {
    return this.#simulated.sync(paths);
  }

  freeBytes(): Promise<undefined> {
    return this.#simulated.freeBytes();
  }

  get machineFolders(): MachineFolders {
    const folders = this.#simulated.machineFolders;
    return {
      ...folders,
      remove: async (group) => {
        const path = this.#simulated.folderOf(group);
        this.#checkAlive(path);
        await Promise.all([folders.remove(group), this.#mirror.disk.removeFolder(this.realPathOf(path))]);
      },
    };
  }

  /** What the process still does in its last step must not reach the next one. */
  end(): void {
    this.#hasEnded = true;
    for (const copy of this.#copies) copy[Symbol.dispose]();
    this.#copies.clear();
  }

  #checkAlive(path: string): void {
    if (this.#hasEnded) throw failed('write', path, 'the process has ended');
  }
}
