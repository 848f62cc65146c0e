import { delay, type Runtime } from '@flotilla/runtime';
import type { Files } from '@flotilla/storage';

/** A disk that writes one block at a time, each in a fixed time. */
export interface DiskModel {
  readonly latencyMs: number;
  /** A longer write takes several turns. */
  readonly blockBytes: number;
}

/** Gives each server a disk of its own. Nothing is synced, since all servers share the real one. */
export class SlowDisk {
  /** Undefined: writes are not delayed. */
  model: DiskModel | undefined;
  readonly #runtime: Runtime;
  #freeAtMs = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** The files, with every write delayed by this disk. */
  holding(files: Files): Files {
    return {
      durability: 'process',
      list: (folder) => files.list(folder),
      makeFolder: (folder) => files.makeFolder(folder),
      rename: (from, to) => files.rename(from, to),
      remove: (path) => files.remove(path),
      lock: (folder) => files.lock(folder),
      syncFolder: () => Promise.resolve(),
      open: async (path, options) => {
        const file = await files.open(path, { ...options, dataSync: false });
        return {
          path,
          size: () => file.size(),
          readAt: (position, target) => file.readAt(position, target),
          writeAt: async (position, bytes) => {
            await Promise.all([file.writeAt(position, bytes), this.#turn(bytes)]);
          },
          sync: () => Promise.resolve(),
          close: () => file.close(),
          [Symbol.asyncDispose]: () => file.close(),
        };
      },
    };
  }

  async #turn(bytes: Uint8Array): Promise<void> {
    // The zeros of a new segment are free: on so slow a disk, one segment would take longer than the measurement.
    if (this.model === undefined || bytes.every((byte) => byte === 0)) return;
    const { latencyMs, blockBytes } = this.model;
    const nowMs = this.#runtime.now();
    this.#freeAtMs = Math.max(nowMs, this.#freeAtMs) + latencyMs * Math.ceil(bytes.length / blockBytes);
    await delay(this.#runtime, this.#freeAtMs - nowMs);
  }
}
