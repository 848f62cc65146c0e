import { type DiskFile, failed, full, type TenantDisk } from '@flotilla/storage/internal';
import type { FilesCall, FilesFault, FilesOperation } from '@flotilla/storage/memory';
import type { SimulatedDisk } from '../world/simulated-disk.js';
import { FileNode } from './disk-nodes.js';

const NO_BYTES = new Uint8Array(0);

/**
 * Lets the faults of a computer's disk reach the files of its tenants. Only a sync can be slow or hang, since the other
 * calls block.
 */
export class FaultyTenantDisk implements TenantDisk {
  readonly #inner: TenantDisk;
  readonly #computer: SimulatedDisk;
  #calls = 0;

  constructor(inner: TenantDisk, computer: SimulatedDisk) {
    this.#inner = inner;
    this.#computer = computer;
  }

  open(path: string): DiskFile | undefined {
    this.#attempt('open', path);
    const file = this.#inner.open(path);
    return file && this.#handleOf(path, file);
  }

  create(path: string): DiskFile {
    this.#attempt('open', path);
    return this.#handleOf(path, this.#inner.create(path));
  }

  remove(path: string): void {
    this.#attempt('remove', path);
    this.#inner.remove(path);
  }

  rename(from: string, to: string): void {
    this.#attempt('rename', from);
    this.#inner.rename(from, to);
  }

  list(folder: string): readonly string[] {
    return this.#inner.list(folder);
  }

  removeFolder(folder: string): Promise<void> {
    return this.#inner.removeFolder(folder);
  }

  async sync(paths: readonly string[]): Promise<void> {
    const [first = ''] = paths;
    const fault = this.#faultOf('sync', first);
    // The power fails in the next turn.
    if (fault?.kind === 'crash') return await new Promise(() => undefined);
    if (fault?.kind === 'wait') await fault.until;
    if (fault?.kind !== 'fail') return await this.#inner.sync(paths);
    const node = this.#computer.tenantFiles.find(first);
    if (node instanceof FileNode) node.failSync();
    throw failed('sync', first, 'an injected fault');
  }

  async freeBytes(): Promise<number> {
    return this.#computer.freeBytes;
  }

  #handleOf(path: string, file: DiskFile): DiskFile {
    return {
      get size() {
        return file.size;
      },
      read: (position, target) => {
        this.#attempt('readAt', path);
        return file.read(position, target);
      },
      write: (position, bytes) => {
        const fault = this.#faultOf('writeAt', path, { position, bytes });
        if (fault?.kind === 'fail') {
          if (fault.afterBytes !== undefined) file.write(position, bytes.subarray(0, fault.afterBytes));
          throw failed('write', path, 'an injected fault');
        }
        if (!this.#computer.takeRoom(path, position + bytes.length - file.size, bytes.length)) throw full(path);
        file.write(position, bytes);
      },
      resize: (size) => {
        if (size > file.size && !this.#computer.takeRoom(path, size - file.size, size - file.size)) throw full(path);
        file.resize(size);
      },
      [Symbol.dispose]: () => file[Symbol.dispose](),
    };
  }

  #attempt(operation: FilesOperation, path: string): void {
    if (this.#faultOf(operation, path)?.kind === 'fail') throw failed(operation, path, 'an injected fault');
  }

  #faultOf(
    operation: FilesOperation,
    path: string,
    { position, bytes }: Pick<FilesCall, 'position' | 'bytes'> = { position: 0, bytes: NO_BYTES },
  ): FilesFault | undefined {
    return this.#computer.faultOf({ number: ++this.#calls, operation, path, position, length: bytes.length, bytes });
  }
}
