import { stat } from 'node:fs/promises';
import type { ReadinessCheck } from '@flotilla/cluster';
import type { Runtime, Timer } from '@flotilla/runtime';
import { diskSpaceOf } from '@flotilla/storage-node/internal';
import type { Logger } from '../log/logger.js';

const POLL_MS = 2_000;

/** Advice for the operator: the open files, and the data in them, are lost when the process ends. */
const ADVICE =
  'It goes on with open files that are lost when it stops. If no other server has its data, run "flotilla backup" first. ' +
  'Then restart it, and replace its node';

/** Free and total space on the file system of the data folder. */
export interface DiskStatus {
  readonly freeBytes: number;
  readonly sizeBytes: number;
}

/**
 * Detects that the data folder was removed or replaced while the server runs. Writes to open files would still succeed.
 * It also measures the disk, so that a status need not wait for one that hangs.
 */
export class FolderWatch implements Disposable {
  readonly #folder: string;
  readonly #runtime: Runtime;
  readonly #logger: Pick<Logger, 'error'>;
  #inode: bigint | undefined;
  #timer: Timer | undefined;
  #isStopped = false;
  #problem: string | undefined;
  #disk: DiskStatus | undefined;

  /** Starts polling. The folder must exist. */
  constructor(folder: string, runtime: Runtime, logger: Pick<Logger, 'error'>) {
    this.#folder = folder;
    this.#runtime = runtime;
    this.#logger = logger;
    void this.#check();
  }

  /** Describes the loss of the folder; undefined while it exists. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** The latest figures; undefined if the file system gives none. */
  get disk(): DiskStatus | undefined {
    return this.#disk;
  }

  /** The check of `/readyz`: the server still serves. */
  check(): ReadinessCheck {
    return {
      name: 'folder',
      ok: true,
      warning: this.#problem !== undefined,
      detail: this.#problem ?? `${this.#folder} is there`,
    };
  }

  async #check(): Promise<void> {
    const [found, disk] = await Promise.all([inodeOf(this.#folder), diskOf(this.#folder)]);
    this.#disk = disk;
    if (this.#isStopped) return;
    this.#inode ??= found === 'none' ? undefined : found;
    if (found !== undefined && found !== this.#inode) {
      this.#problem = `the data folder ${this.#folder} was removed while the server runs. ${ADVICE}`;
      this.#logger.error('data_folder.gone', { folder: this.#folder, note: ADVICE });
      return;
    }
    this.#timer = this.#runtime.setTimer(POLL_MS, () => void this.#check());
  }

  [Symbol.dispose](): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}

async function diskOf(folder: string): Promise<DiskStatus | undefined> {
  // Storage reports the errors of a disk, so the status only leaves out its size.
  const space = await diskSpaceOf(folder).catch(() => undefined);
  return space?.sizeBytes === 0 ? undefined : space;
}

/** Undefined if the file system does not report it. */
async function inodeOf(folder: string): Promise<bigint | 'none' | undefined> {
  try {
    return (await stat(folder, { bigint: true })).ino;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'none' : undefined;
  }
}
