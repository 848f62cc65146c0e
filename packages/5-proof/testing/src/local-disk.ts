import type { Runtime } from '@flotilla/runtime';
import { type NodeStorage, openStorage } from '@flotilla/storage';
import { MemoryFiles, type Survival } from '@flotilla/storage/memory';

/** A segment is filled with zeros before its use, and read whole at each start. Most tests write far less than this. */
const SEGMENT_BYTES = 1024 * 1024;

/** The disk of one node. It survives restarts and crashes of the node. */
export interface LocalDisk {
  /** Opens the storage, once per start of the node. */
  open(): Promise<NodeStorage>;
  /** Simulates the death of the process: nothing that it writes from now on reaches the disk. */
  crash(): void;
  /** Closes the storage that is open. */
  close(): Promise<void>;
  /** Deletes all data. The node must be down. */
  wipe(): Promise<void>;
}

/** A disk in memory, with the same storage engine as a real one. */
export class MemoryDisk implements LocalDisk {
  readonly #runtime: Runtime;
  readonly #disk = new FilesDisk();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  open(): Promise<NodeStorage> {
    return this.#disk.open(this.#runtime);
  }

  crash(): void {
    this.#disk.crash('process');
  }

  close(): Promise<void> {
    return this.#disk.close();
  }

  async wipe(): Promise<void> {
    this.#disk.wipe();
  }
}

/** Files in memory, and the storage that is open on them. */
export class FilesDisk {
  files: MemoryFiles = new MemoryFiles();
  storage: NodeStorage | undefined;

  async open(runtime: Runtime): Promise<NodeStorage> {
    this.storage = await openStorage({ files: this.files, runtime, segmentBytes: SEGMENT_BYTES });
    return this.storage;
  }

  crash(survival: Survival): void {
    this.files = this.files.crash(survival);
    this.storage = undefined;
  }

  async close(): Promise<void> {
    await this.storage?.close();
    this.storage = undefined;
  }

  wipe(): void {
    this.files = new MemoryFiles();
  }
}
