import type { FileHandle } from 'node:fs/promises';
import { Worker } from 'node:worker_threads';
import type { Timer } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { codeOf, storageError } from './node-error.js';
import { openFile } from './open-file.js';

/** A disk takes several syncs at a time much faster than one after the other. */
const THREADS = 3;
/** So few paths are not worth a thread. */
const DIRECT_PATHS_MAX = 8;
/** The threads end after this long without work (ms). */
const IDLE_MS = 30_000;

/** It is text, so that it survives bundlers. The time of a file's last change need not be durable. */
const SOURCE = `
const { parentPort } = process.getBuiltinModule('node:worker_threads');
const { closeSync, fdatasyncSync, fsyncSync, openSync } = process.getBuiltinModule('node:fs');
parentPort.on('message', (paths) => {
  for (const path of paths) {
    let file;
    try {
      file = openSync(path, 'r');
      (/\\.(sqlite|sums)$/.test(path) ? fdatasyncSync : fsyncSync)(file);
    } catch ({ code, message }) {
      if (code !== 'ENOENT') return parentPort.postMessage({ path, code, message });
    } finally {
      if (file !== undefined) closeSync(file);
    }
  }
  parentPort.postMessage(undefined);
});`;

interface Failure {
  readonly path: string;
  readonly code: string | undefined;
  readonly message: string;
}

/**
 * Syncs many files. In the runtime's own pool, they would take turns of a busy event loop, and the log would wait
 * behind them.
 */
export class SyncThreads {
  #threads: SyncThread[] = [];
  #running = 0;
  #idle: Timer | undefined;

  /** See `TenantDisk`. */
  readonly sync = async (paths: readonly string[]): Promise<void> => {
    if (paths.length <= DIRECT_PATHS_MAX) {
      await Promise.all(paths.map(syncDirectly));
      return;
    }
    this.#idle?.cancel();
    this.#running++;
    this.#threads = Array.from({ length: THREADS }, (_, at) =>
      this.#threads[at]?.isAlive === true ? this.#threads[at] : new SyncThread(),
    );
    try {
      await Promise.all(
        this.#threads.map((thread, at) => thread.sync(paths.filter((_, place) => place % THREADS === at))),
      );
    } finally {
      if (--this.#running === 0) this.#idle = systemRuntime.setTimer(IDLE_MS, () => this.stop());
    }
  };

  stop(): void {
    this.#idle?.cancel();
    for (const thread of this.#threads.splice(0)) thread.stop();
  }
}

class SyncThread {
  isAlive = true;
  // The flags of the program, such as its loaders, are not meant for this thread.
  readonly #worker = new Worker(SOURCE, { eval: true, execArgv: [] });
  readonly #waiting: ((failure: Failure | undefined) => void)[] = [];

  constructor() {
    const ended = (message: string): void => {
      this.isAlive = false;
      for (const answer of this.#waiting.splice(0)) answer({ path: 'the files of tenants', code: undefined, message });
    };
    this.#worker.on('message', (failure: Failure | undefined) => this.#waiting.shift()?.(failure));
    this.#worker.on('error', (error: Error) => ended(error.message));
    this.#worker.on('exit', () => ended('its thread has ended'));
  }

  async sync(paths: readonly string[]): Promise<void> {
    const failure = await new Promise<Failure | undefined>((resolve) => {
      this.#waiting.push(resolve);
      this.#worker.postMessage(paths, []);
    });
    if (failure !== undefined)
      throw storageError('sync', failure.path, Object.assign(new Error(failure.message), { code: failure.code }));
  }

  stop(): void {
    void this.#worker.terminate();
  }
}

async function syncDirectly(path: string): Promise<void> {
  let file: FileHandle | undefined;
  try {
    file = await openFile(path, 'r');
    await file.sync();
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw storageError('sync', path, error);
  } finally {
    await file?.close();
  }
}
