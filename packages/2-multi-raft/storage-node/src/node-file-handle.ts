import { write, writeSync } from 'node:fs';
import type { FileHandle as SystemHandle } from 'node:fs/promises';
import { nextTick } from 'node:process';
import { FlotillaError } from '@flotilla/errors';
import type { FileHandle } from '@flotilla/storage';
import type { BlockingWrites } from './blocking-writes.js';
import { codeOf, storageError } from './node-error.js';
import { retried } from './retry.js';

/** Decides which writes are made on the event loop. */
export type WriteChoice = Pick<BlockingWrites, 'admit' | 'took'>;

/** Implements the port's FileHandle with a file of the runtime. */
export class NodeFileHandle implements FileHandle {
  readonly path: string;
  readonly #handle: SystemHandle;
  readonly #syncsEachWrite: boolean;
  readonly #blocking: WriteChoice | undefined;
  #closed: Promise<void> | undefined;
  /**
   * The writes in flight that use the descriptor directly. The runtime's handle would close without waiting for them.
   */
  #directWrites = 0;
  #onDirectWritesEnded: (() => void) | undefined;

  /**
   * @param syncsEachWrite Whether each write is followed by a sync. If false, the file is not data-synchronous, or is
   * so through the flag it was opened with.
   * @param blocking Without it, all writes use the thread pool.
   */
  constructor(path: string, handle: SystemHandle, syncsEachWrite: boolean, blocking?: WriteChoice) {
    this.#blocking = blocking;
    this.path = path;
    this.#handle = handle;
    this.#syncsEachWrite = syncsEachWrite;
  }

  async size(): Promise<number> {
    this.#checkOpen('size');
    try {
      return (await this.#handle.stat()).size;
    } catch (error) {
      throw storageError('size', this.path, error);
    }
  }

  async readAt(position: number, target: Uint8Array): Promise<number> {
    this.#checkOpen('readAt');
    try {
      let filled = 0;
      while (filled < target.length) {
        const left = target.length - filled;
        const { bytesRead } = await retried('other', () => this.#handle.read(target, filled, left, position + filled));
        if (bytesRead === 0) break;
        filled += bytesRead;
      }
      return filled;
    } catch (error) {
      throw storageError('readAt', this.path, error);
    }
  }

  writeAt(position: number, bytes: Uint8Array): Promise<void> {
    const isOneCall = !this.#syncsEachWrite && this.#blocking === undefined && this.#closed === undefined;
    return isOneCall ? this.#writeDirectly(position, bytes) : this.#writeInSteps(position, bytes);
  }

  /** Starts at once, and takes one promise where the runtime's handle takes a dozen. */
  #writeDirectly(position: number, bytes: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      const ended = (error: unknown, written: number): void => {
        // Only a shortage is tried again. After any other error, a second success would prove nothing.
        if (error !== null && codeOf(error) !== 'EAGAIN') reject(storageError('writeAt', this.path, error));
        else if (written === bytes.length) resolve();
        else resolve(this.#writeInSteps(position + written, bytes.subarray(written)));
        if (--this.#directWrites === 0) this.#onDirectWritesEnded?.();
      };
      this.#directWrites++;
      try {
        write(this.#handle.fd, bytes, 0, bytes.length, position, (error, count) => ended(error, error ? 0 : count));
      } catch (error) {
        ended(error, 0);
      }
    });
  }

  async #writeInSteps(position: number, bytes: Uint8Array): Promise<void> {
    this.#checkOpen('writeAt');
    try {
      await endOfTurn();
      const begin = performance.now();
      let written = this.#blocking?.admit(bytes.length) === true ? this.#writeNow(position, bytes) : 0;
      while (written < bytes.length) {
        const left = bytes.length - written;
        const wrote = await retried('other', () => this.#handle.write(bytes, written, left, position + written));
        written += wrote.bytesWritten;
      }
      if (this.#syncsEachWrite) await this.#handle.datasync();
      this.#blocking?.took(bytes.length, performance.now() - begin);
    } catch (error) {
      throw storageError('writeAt', this.path, error);
    }
  }

  /** Returns the number of bytes written. A shortage is left to the thread pool, where it can be waited out. */
  #writeNow(position: number, bytes: Uint8Array): number {
    try {
      return writeSync(this.#handle.fd, bytes, 0, bytes.length, position);
    } catch (error) {
      if (codeOf(error) === 'EAGAIN') return 0;
      throw error;
    }
  }

  async sync(): Promise<void> {
    this.#checkOpen('sync');
    try {
      await this.#handle.datasync();
    } catch (error) {
      throw storageError('sync', this.path, error);
    }
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    try {
      if (this.#directWrites > 0) await new Promise<void>((resolve) => (this.#onDirectWritesEnded = resolve));
      await this.#handle.close();
    } catch (error) {
      throw storageError('close', this.path, error);
    }
  }

  #checkOpen(operation: string): void {
    if (this.#closed === undefined) return;
    throw new FlotillaError('StorageFailed', {
      message: `${operation} of ${this.path}: the file is closed`,
      details: { operation, path: this.path },
    });
  }
}

/**
 * Resolves after the microtasks of this turn. Starting a write blocks this thread, or wakes one that takes its CPU.
 * Messages to other nodes should leave first, since they take longer: each must reach another disk and return.
 */
function endOfTurn(): Promise<void> {
  return new Promise((resolve) => nextTick(resolve));
}
