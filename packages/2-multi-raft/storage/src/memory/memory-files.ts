import { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { Durability, FileHandle, Files, FolderLock, OpenOptions } from '../files.js';
import { failed, full, invalid } from '../storage-errors.js';
import { joined, MemoryFolder, type MemoryNode, partsOf } from './memory-folder.js';
import type { FilesCall, FilesFault, FilesOperation } from './files-call.js';
import { type Effects, MemoryFileHandle, type Run } from './memory-file-handle.js';
import { MemoryInode } from './memory-inode.js';
import { choicesOf, cloneOf, type CrashChoice, treeAfterCrash, type Survival } from './survival.js';

const EMPTY = new Uint8Array(0);

/** Options for `MemoryFiles`. */
export interface MemoryFilesOptions {
  /** Required for `latencyMs`. */
  readonly runtime?: Runtime;
  /** Duration of a call in ms. Without it, calls complete in a microtask. */
  readonly latencyMs?: (call: FilesCall) => number;
  /** Called for each call; may return a fault for it. See {@link FilesFault}. */
  readonly onCall?: (call: FilesCall) => FilesFault | undefined;
  /** Capacity for all files together, in bytes. A write beyond it rejects with StorageFull. */
  readonly capacityBytes?: number;
  /** Every write needs new space, even when overwriting, as on btrfs and ZFS. */
  readonly copiesOnWrite?: boolean;
  /** Called for each write that was refused because the disk is full. */
  readonly onFull?: (path: string) => void;
  /**
   * How calls of a crashed process behave: `reject` with StorageFailed (the default), or `hang` forever like in a real
   * process.
   */
  readonly afterCrash?: 'reject' | 'hang';
}

/**
 * A disk in memory for tests, with separate durable and volatile layers. It simulates crashes after which any subset of
 * the unsynced data survives, and faults in any call.
 */
export class MemoryFiles implements Files {
  readonly durability: Durability = 'power';
  /** Can be replaced at any time. */
  onCall: ((call: FilesCall) => FilesFault | undefined) | undefined;
  /** Can be changed at any time; see {@link MemoryFilesOptions.capacityBytes}. */
  capacityBytes: number;
  /** Can be changed at any time; see {@link MemoryFilesOptions.copiesOnWrite}. */
  copiesOnWrite: boolean;
  readonly #options: MemoryFilesOptions;
  #root = new MemoryFolder();
  readonly #locks = new Set<string>();
  readonly #handles = new Set<MemoryFileHandle>();
  #calls = 0;
  #dead = false;

  constructor(options: MemoryFilesOptions = {}) {
    this.#options = options;
    this.onCall = options.onCall;
    this.capacityBytes = options.capacityBytes ?? Number.POSITIVE_INFINITY;
    this.copiesOnWrite = options.copiesOnWrite ?? false;
  }

  /** Number of calls so far. */
  get calls(): number {
    return this.#calls;
  }

  /** Paths of the open files, sorted, one per handle. Any that remain after everything was closed are leaks. */
  get openHandles(): string[] {
    return [...this.#handles].map(({ path }) => path).sort();
  }

  /** Whether this process has crashed. */
  get isDead(): boolean {
    return this.#dead;
  }

  async open(path: string, options: OpenOptions = {}): Promise<FileHandle> {
    const { folder, name } = this.#locate(path);
    const inode = await this.#call('open', path, 0, 0, {
      effect: () => {
        const found = folder.names.get(name);
        if (found instanceof MemoryFolder) throw failed('open', path, 'the path is a folder');
        if (found !== undefined) return found;
        if (options.create !== true) throw failed('open', path, 'no such file');
        const made = new MemoryInode();
        folder.link(name, made);
        return made;
      },
    });
    const run: Run = (operation, position, length, effects) => this.#call(operation, path, position, length, effects);
    const handle = new MemoryFileHandle(path, inode, {
      dataSync: options.dataSync === true,
      run,
      exceeds: (growth, length) => this.#exceeds(path, this.copiesOnWrite ? length : growth),
      closed: () => void this.#handles.delete(handle),
    });
    this.#handles.add(handle);
    return handle;
  }

  async list(folder: string): Promise<readonly string[]> {
    return this.#call('list', folder, 0, 0, {
      effect: () => {
        const node = this.#find(folder);
        return node instanceof MemoryFolder ? [...node.names.keys()].sort() : [];
      },
    });
  }

  async makeFolder(folder: string): Promise<void> {
    await this.#call('makeFolder', folder, 0, 0, {
      effect: () => {
        let at = this.#root;
        for (const part of partsOf(folder)) {
          let next = at.names.get(part);
          if (next === undefined) at.linkDurably(part, (next = new MemoryFolder()));
          if (!(next instanceof MemoryFolder)) throw failed('makeFolder', folder, `${part} is a file`);
          at = next;
        }
      },
    });
  }

  async rename(from: string, to: string): Promise<void> {
    const source = this.#locate(from);
    const target = this.#locate(to);
    if (source.folder !== target.folder) throw invalid('to', `${to} is not in the folder of ${from}`);
    await this.#call('rename', from, 0, 0, {
      effect: () => {
        const node = source.folder.names.get(source.name);
        if (node === undefined) throw failed('rename', from, 'no such file');
        source.folder.rename(source.name, target.name, node);
      },
    });
  }

  async remove(path: string): Promise<void> {
    const { folder, name } = this.#locate(path);
    await this.#call('remove', path, 0, 0, {
      effect: () => {
        const node = folder.names.get(name);
        if (node instanceof MemoryFolder) throw failed('remove', path, 'the path is a folder');
        if (node !== undefined) folder.unlink(name, node);
      },
    });
  }

  async syncFolder(folder: string): Promise<void> {
    const node = this.#find(folder);
    if (!(node instanceof MemoryFolder)) throw failed('syncFolder', folder, 'no such folder');
    await this.#call('syncFolder', folder, 0, 0, {
      effect: () => undefined,
      settle: () => node.settle(),
    });
  }

  async lock(folder: string): Promise<FolderLock> {
    await this.#call('lock', folder, 0, 0, {
      effect: () => {
        if (!this.#locks.has(folder)) return void this.#locks.add(folder);
        throw new FlotillaError('StorageLocked', {
          message: `the folder ${folder} is already in use by this process; close the other user first`,
          details: { path: folder },
        });
      },
    });
    const release = async (): Promise<void> => void this.#locks.delete(folder);
    return { release, [Symbol.asyncDispose]: release };
  }

  /** The choices that decide the outcome of a power cut now, in a fixed order. */
  choices(): CrashChoice[] {
    return choicesOf(this.#root);
  }

  /**
   * Ends the process, and also the computer unless `survive` is `process`. Returns what the next process finds: a new
   * MemoryFiles with the given options and call numbers from 1. This one can no longer be used, but can crash again
   * from the same state with another outcome.
   */
  crash(survive: Survival, options: MemoryFilesOptions = {}): MemoryFiles {
    this.#dead = true;
    return this.fork(survive, options);
  }

  /** Returns what `crash` would leave, without ending this process. */
  fork(survive: Survival, options: MemoryFilesOptions = {}): MemoryFiles {
    const left = new MemoryFiles(options);
    left.#root = survive === 'process' ? cloneOf(this.#root) : treeAfterCrash(this.#root, survive);
    return left;
  }

  /**
   * The current bytes of a file, all or those in [start, end); undefined if there is no such file. Not a call of the
   * port, so it has no faults.
   */
  peek(path: string, start?: number, end?: number): Uint8Array | undefined {
    const node = this.#find(path);
    return node instanceof MemoryInode ? node.content(start, end) : undefined;
  }

  /** Current size of all files, in bytes. */
  get usedBytes(): number {
    let used = 0;
    const visit = (folder: MemoryFolder): void => {
      for (const node of folder.names.values()) {
        if (node instanceof MemoryFolder) visit(node);
        else used += node.size;
      }
    };
    visit(this.#root);
    return used;
  }

  /** Paths of all files, sorted. */
  paths(): string[] {
    const list: string[] = [];
    const visit = (folder: MemoryFolder, path: string): void => {
      for (const [name, node] of folder.names) {
        if (node instanceof MemoryFolder) visit(node, joined(path, name));
        else list.push(joined(path, name));
      }
    };
    visit(this.#root, '');
    return list.sort();
  }

  /**
   * Overwrites bytes durably without a regular write, to simulate bit rot or a misdirected write. Creates a missing
   * file.
   */
  tamper(path: string, position: number, bytes: Uint8Array): void {
    const parts = partsOf(path);
    const name = parts.pop() ?? '';
    let folder = this.#root;
    for (const part of parts) {
      let next = folder.names.get(part);
      if (!(next instanceof MemoryFolder)) folder.linkDurably(part, (next = new MemoryFolder()));
      folder = next;
    }
    let node = folder.names.get(name);
    if (!(node instanceof MemoryInode)) folder.linkDurably(name, (node = new MemoryInode()));
    node.tamper(position, bytes);
  }

  /** Whether the capacity would be exceeded if a file grew by `bytes`. */
  #exceeds(path: string, bytes: number): boolean {
    if (bytes <= 0 || this.capacityBytes === Number.POSITIVE_INFINITY) return false;
    const exceeds = this.usedBytes + bytes > this.capacityBytes;
    if (exceeds) this.#options.onFull?.(path);
    return exceeds;
  }

  /** Runs one call with its faults, delay and crash. */
  async #call<T>(
    operation: FilesOperation,
    path: string,
    position: number,
    length: number,
    { effect, settle, lose, bytes = EMPTY }: Effects<T>,
  ): Promise<T> {
    if (this.#dead) return this.#callAfterCrash();
    const call: FilesCall = { number: ++this.#calls, operation, path, position, length, bytes };
    const fault = this.onCall?.(call);
    if (fault?.kind === 'crash' && fault.when === 'before') return this.#crashNow();
    if (fault?.kind === 'fail') {
      lose?.(fault.afterBytes ?? 0);
      await this.#pause(call);
      throw fault.code === 'StorageFull' ? full(path) : failed(operation, path, 'an injected fault');
    }
    const wrongPlace = fault?.kind === 'misdirect' ? fault.position : undefined;
    const result = effect(wrongPlace);
    if (fault?.kind === 'crash' && fault.when === 'during') return this.#crashNow();
    if (fault?.kind === 'wait') await fault.until;
    await this.#pause(call);
    if (this.#dead) return this.#callAfterCrash();
    settle?.(wrongPlace);
    return fault?.kind === 'crash' ? this.#crashNow() : result;
  }

  async #pause(call: FilesCall): Promise<void> {
    const { runtime, latencyMs } = this.#options;
    if (runtime === undefined || latencyMs === undefined) return;
    const delay = latencyMs(call);
    await new Promise<void>((resolve) => runtime.setTimer(delay, resolve));
  }

  #crashNow(): Promise<never> {
    this.#dead = true;
    return this.#callAfterCrash();
  }

  #callAfterCrash(): Promise<never> {
    if (this.#options.afterCrash === 'hang') return new Promise<never>(() => undefined);
    return Promise.reject(failed('call', '(all files)', 'the process has crashed'));
  }

  #find(path: string): MemoryNode | undefined {
    let at: MemoryNode | undefined = this.#root;
    for (const part of partsOf(path)) at = at instanceof MemoryFolder ? at.names.get(part) : undefined;
    return at;
  }

  #locate(path: string): { folder: MemoryFolder; name: string } {
    const parts = partsOf(path);
    const name = parts.pop();
    const folder = this.#find(parts.join('/'));
    if (name === undefined || !(folder instanceof MemoryFolder))
      throw failed('open', path, 'its folder does not exist');
    return { folder, name };
  }
}
