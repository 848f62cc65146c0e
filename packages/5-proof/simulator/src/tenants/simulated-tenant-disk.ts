import { delay, type Runtime } from '@flotilla/runtime';
import type { MachineFolders } from '@flotilla/storage';
import type { DiskFile, TenantDisk } from '@flotilla/storage/internal';
import { FileNode, FolderNode } from './disk-nodes.js';

const MACHINES = 'machines';
/** Commands go on while a sync takes this long (ms). */
const SYNC_MS = 3;

/** The files of tenants for one process. Each call that changes or syncs something is a step. */
export class SimulatedTenantDisk implements TenantDisk {
  readonly root: FolderNode;
  readonly #runtime: Runtime;
  readonly #beforeStep: () => void;

  constructor(root: FolderNode, runtime: Runtime, beforeStep: () => void) {
    this.root = root;
    this.#runtime = runtime;
    this.#beforeStep = beforeStep;
  }

  open(path: string): DiskFile | undefined {
    const node = this.root.find(path);
    return node instanceof FileNode ? this.#handleOf(node) : undefined;
  }

  create(path: string): DiskFile {
    if (this.root.find(path) === undefined) this.#name(path, new FileNode());
    return this.open(path) as DiskFile;
  }

  remove(path: string): void {
    if (this.root.find(path) !== undefined) this.#name(path, undefined);
  }

  rename(from: string, to: string): void {
    const node = this.root.find(from);
    if (node === undefined) throw new Error(`${from} is missing`);
    this.#name(to, node);
    this.#name(from, undefined);
  }

  list(folder: string): readonly string[] {
    const node = this.root.find(folder);
    return node instanceof FolderNode ? [...node.names.now.keys()] : [];
  }

  async removeFolder(folder: string): Promise<void> {
    this.remove(folder);
  }

  async sync(paths: readonly string[]): Promise<void> {
    await delay(this.#runtime, SYNC_MS);
    for (const node of paths.flatMap((path) => this.root.find(path) ?? [])) {
      this.#beforeStep();
      node.sync();
    }
  }

  async freeBytes(): Promise<undefined> {
    return undefined;
  }

  /** The folders of the replicas, which the host makes and removes durably. */
  get machineFolders(): MachineFolders {
    const set = (group: number, node: FolderNode | undefined): void => {
      this.#name(this.folderOf(group), node);
      for (const folder of [this.root, this.root.find(MACHINES)]) folder?.sync();
    };
    return {
      open: async (group) => {
        if (this.root.find(this.folderOf(group)) === undefined) set(group, new FolderNode());
        return this.folderOf(group);
      },
      remove: async (group) => set(group, undefined),
      list: async () => this.list(MACHINES).map(Number),
    };
  }

  folderOf(group: number): string {
    return `${MACHINES}/${group}`;
  }

  #name(path: string, node: FileNode | FolderNode | undefined): void {
    const cut = path.lastIndexOf('/');
    const parent = path.slice(0, Math.max(0, cut));
    if (cut >= 0 && this.root.find(parent) === undefined) this.#name(parent, new FolderNode());
    this.#beforeStep();
    (cut < 0 ? this.root : (this.root.find(parent) as FolderNode)).names.set(path.slice(cut + 1), node);
  }

  #handleOf(file: FileNode): DiskFile {
    return {
      get size() {
        return file.size;
      },
      read: (position, target) => file.read(position, target),
      write: (position, bytes) => {
        this.#beforeStep();
        file.write(position, bytes);
      },
      resize: (size) => {
        this.#beforeStep();
        file.resize(size);
      },
      [Symbol.dispose]: () => undefined,
    };
  }
}
