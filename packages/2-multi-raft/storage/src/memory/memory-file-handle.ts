import type { FileHandle } from '../files.js';
import { failed, full } from '../storage-errors.js';
import type { FilesOperation } from './files-call.js';
import type { MemoryInode } from './memory-inode.js';

/** The effects of a call: when it starts, when it completes, and when it fails. A write can be misdirected. */
export interface Effects<T> {
  readonly effect: (wrongPlace: number | undefined) => T;
  readonly settle?: (wrongPlace: number | undefined) => void;
  readonly lose?: (afterBytes: number) => void;
  readonly bytes?: Uint8Array;
}

/** Runs one call of a handle on its disk. */
export type Run = <T>(operation: FilesOperation, position: number, length: number, effects: Effects<T>) => Promise<T>;

/** Options for `MemoryFileHandle`. */
export interface MemoryFileHandleOptions {
  readonly dataSync: boolean;
  readonly run: Run;
  /** Whether the disk has no space for a write of `length` bytes that makes the file `growth` bytes longer. */
  readonly exceeds: (growth: number, length: number) => boolean;
  /** Called once, when the handle is closed. */
  readonly closed: () => void;
}

export class MemoryFileHandle implements FileHandle {
  readonly path: string;
  readonly #inode: MemoryInode;
  readonly #options: MemoryFileHandleOptions;
  #closed = false;

  constructor(path: string, inode: MemoryInode, options: MemoryFileHandleOptions) {
    this.path = path;
    this.#inode = inode;
    this.#options = options;
  }

  async size(): Promise<number> {
    this.#checkOpen('size');
    return this.#options.run('size', 0, 0, { effect: () => this.#inode.size });
  }

  async readAt(position: number, target: Uint8Array): Promise<number> {
    this.#checkOpen('readAt');
    return this.#options.run('readAt', position, target.length, { effect: () => this.#inode.read(position, target) });
  }

  async writeAt(position: number, bytes: Uint8Array): Promise<void> {
    this.#checkOpen('writeAt');
    const inode = this.#inode;
    await this.#options.run('writeAt', position, bytes.length, {
      bytes,
      effect: (wrongPlace) => {
        if (this.#options.exceeds(position + bytes.length - inode.size, bytes.length)) throw full(this.path);
        inode.write(wrongPlace ?? position, bytes);
      },
      settle: (wrongPlace) => {
        if (this.#options.dataSync) inode.settleRange(wrongPlace ?? position, bytes.length);
      },
      lose: (afterBytes) => {
        inode.write(position, bytes.subarray(0, afterBytes));
        if (this.#options.dataSync) inode.lose();
      },
    });
  }

  async sync(): Promise<void> {
    this.#checkOpen('sync');
    await this.#options.run('sync', 0, 0, {
      effect: () => undefined,
      settle: () => this.#inode.settle(),
      lose: () => this.#inode.lose(),
    });
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#options.closed();
    await this.#options.run('close', 0, 0, { effect: () => undefined });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #checkOpen(operation: string): void {
    if (this.#closed) throw failed(operation, this.path, 'the handle is closed');
  }
}
