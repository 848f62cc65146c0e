import type { Runtime } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import { type NodeStorage, openStorage } from '@flotilla/storage';
import { type FilesCall, type FilesFault, MemoryFiles, type Survival } from '@flotilla/storage/memory';
import { FolderNode } from '../tenants/disk-nodes.js';
import { AMPLE_BYTES } from './machine-folders.js';

/** How the disk of one computer behaves without faults. */
export interface SimulatedDiskOptions {
  readonly prng: Prng;
  /** Size at which the log begins a new segment, in bytes. */
  readonly segmentBytes: number;
  /** How long a call takes, in ms; undefined: it completes at once. */
  readonly latencyMs: ((call: FilesCall, prng: Prng) => number) | undefined;
}

/** A disk fault. It is consulted on every call until it is removed. */
export interface DiskTrouble {
  /** The number of the action that owns this fault. */
  readonly holder: number;
  /** The fault to apply to a call, if any. */
  fault?(call: FilesCall): FilesFault | undefined;
  /** The capacity for all files together, in bytes. */
  readonly capacityBytes?: number;
  /** Every write takes new space, as on btrfs and ZFS. */
  readonly copiesOnWrite?: boolean;
  /** Called for each write that is refused because the disk is full. */
  refused?(path: string): void;
  /** Called when the fault is removed. */
  ended?(): void;
}

/** A write, with the bytes that it replaced. */
export interface OverwrittenRange {
  readonly path: string;
  /** In bytes. */
  readonly position: number;
  readonly length: number;
  readonly before: Uint8Array;
}

/** The number of recent writes that are kept, with the bytes that they replaced. */
const REMEMBERED_WRITES_MAX = 64;

/** The disk of one computer. It outlives the computer's processes. */
export class SimulatedDisk {
  /** Consulted on every call, before any other fault. Survives restarts. */
  onCall: ((call: FilesCall) => FilesFault | undefined) | undefined;
  /** Whether a fault has changed its data since it was last empty. Only then may a process find it corrupt. */
  isDamaged = false;
  /** Its copy mark: whether it is a copy whose node has not caught up yet. @internal */
  isCopy = false;
  /** The files of tenants, whose calls block. They share the faults and the capacity of the others. @internal */
  tenantFiles: FolderNode = new FolderNode();
  readonly #options: SimulatedDiskOptions;
  #files = new MemoryFiles();
  #runtime: Runtime | undefined;
  #storage: NodeStorage | undefined;
  #troubles: DiskTrouble[] = [];
  readonly #writes: OverwrittenRange[] = [];

  constructor(options: SimulatedDiskOptions) {
    this.#options = options;
  }

  /** The files of the running process, or those that the last process left. */
  get files(): MemoryFiles {
    return this.#files;
  }

  /** The last writes, oldest first. */
  get writes(): readonly OverwrittenRange[] {
    return this.#writes;
  }

  /** Opens the storage for a new process. */
  async open(runtime: Runtime): Promise<NodeStorage> {
    const { prng, latencyMs, segmentBytes } = this.#options;
    const files = this.#files.crash('process', {
      runtime,
      afterCrash: 'hang',
      capacityBytes: this.#capacityBesideTenants,
      copiesOnWrite: this.#copiesOnWrite,
      onFull: (path) => this.#refused(path),
      onCall: (call) => this.#onCall(call),
      ...(latencyMs === undefined ? {} : { latencyMs: (call: FilesCall) => latencyMs(call, prng) }),
    });
    this.#files = files;
    this.#runtime = runtime;
    const storage = await openStorage({ files, runtime, segmentBytes });
    if (this.#files === files) this.#storage = storage;
    const set = (isCopy: boolean): void => {
      if (!files.isDead) this.isCopy = isCopy;
    };
    Object.assign(storage.catalog, { copyMark: { isCopy: this.isCopy, path: 'copy-mark', set } });
    return storage;
  }

  #onCall(call: FilesCall): FilesFault | undefined {
    const fault = this.faultOf(call);
    if (call.operation === 'writeAt' && fault?.kind !== 'fail') this.#remember(call);
    return fault;
  }

  /** The fault that a call meets, if any. @internal */
  faultOf(call: FilesCall): FilesFault | undefined {
    return this.onCall?.(call) ?? this.#trouble(call);
  }

  /** The size of all files. @internal */
  get usedBytes(): number {
    return this.#files.usedBytes + this.tenantFiles.bytes;
  }

  /** @internal */
  get freeBytes(): number {
    return Math.min(AMPLE_BYTES, Math.max(0, this.#capacityBytes - this.usedBytes));
  }

  /** Whether there is room for a write of `length` bytes to a tenant's file, which grows by `growth`. @internal */
  takeRoom(path: string, growth: number, length: number): boolean {
    if (this.#capacityBytes === Number.POSITIVE_INFINITY) return true;
    const fits = (this.#copiesOnWrite ? length : growth) <= this.freeBytes;
    if (fits) this.#files.capacityBytes = this.#capacityBesideTenants - Math.max(0, growth);
    else this.#refused(path);
    return fits;
  }

  #refused(path: string): void {
    for (const trouble of this.#troubles) trouble.refused?.(path);
  }

  #trouble(call: FilesCall): FilesFault | undefined {
    for (const trouble of this.#troubles) {
      const fault = trouble.fault?.(call);
      if (fault !== undefined) return fault;
    }
    return undefined;
  }

  #remember({ path, position, length }: FilesCall): void {
    const before = new Uint8Array(length);
    before.set(this.#files.peek(path, position, position + length) ?? before);
    this.#writes.push({ path, position, length, before });
    if (this.#writes.length > REMEMBERED_WRITES_MAX) this.#writes.shift();
  }

  /** Adds a fault. */
  trouble(trouble: DiskTrouble): void {
    this.#troubles.push(trouble);
    this.#limit();
  }

  /** Removes all faults of a holder. */
  relieve(holder: number): void {
    const over = this.#troubles.filter((trouble) => trouble.holder === holder);
    this.#troubles = this.#troubles.filter((trouble) => trouble.holder !== holder);
    this.#limit();
    for (const trouble of over) trouble.ended?.();
  }

  #limit(): void {
    this.#files.capacityBytes = this.#capacityBesideTenants;
    this.#files.copiesOnWrite = this.#copiesOnWrite;
  }

  get #copiesOnWrite(): boolean {
    return this.#troubles.some(({ copiesOnWrite }) => copiesOnWrite === true);
  }

  get #capacityBesideTenants(): number {
    return this.#capacityBytes - this.tenantFiles.bytes;
  }

  get #capacityBytes(): number {
    return Math.min(Number.POSITIVE_INFINITY, ...this.#troubles.flatMap(({ capacityBytes }) => capacityBytes ?? []));
  }

  /** Resolves in the current process after `ms` of its time. Never resolves if there is no process or it dies first. */
  later(ms: number): Promise<void> {
    const runtime = this.#runtime;
    return new Promise((resolve) => runtime?.setTimer(ms, resolve));
  }

  /** Ends the process or cuts the power. No later call of that process reaches the disk. */
  crash(survival: Survival): void {
    this.#files = this.#files.crash(survival);
    if (survival !== 'process') this.tenantFiles = this.tenantFiles.afterPowerCut(survival);
    this.#storage = undefined;
    this.#runtime = undefined;
  }

  /** Closes the storage of the process. @throws {Error} if the process leaked open files */
  async close(): Promise<void> {
    const files = this.#files;
    await this.#storage?.close();
    this.#storage = undefined;
    if (!files.isDead && files.openHandles.length > 0) {
      throw new Error(`the process left files open: ${files.openHandles.join(', ')}`);
    }
  }

  /** Replaces its contents, as restoring a backup would. The computer must be down. */
  replaceBy(files: MemoryFiles): void {
    this.wipe();
    this.#files = files;
  }

  /** Copies all files, and returns the function that puts the copy back once the computer is down. @internal */
  copy(): () => void {
    const [files, tenantFiles] = [this.#files.fork('all'), this.tenantFiles.afterPowerCut('all')];
    return () => {
      this.replaceBy(files);
      this.tenantFiles = tenantFiles;
      this.isCopy = true;
    };
  }

  /** Empties the disk. */
  wipe(): void {
    this.crash('none');
    this.#files = new MemoryFiles();
    this.tenantFiles = new FolderNode();
    this.isDamaged = false;
    this.isCopy = false;
    this.#writes.length = 0;
  }
}
