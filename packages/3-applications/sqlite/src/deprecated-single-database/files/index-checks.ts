import type { FlotillaError } from '@flotilla/errors';
import { systemRuntime } from '@flotilla/runtime/system';
import { damaged } from '@flotilla/sqlite-engine/internal';
import { FileWorker } from './file-worker.js';

/** A program may cause such errors all the time, so checks take at most this part of a thread's time. */
const TIME_SHARE = 0.02;

/**
 * Checks the file after an R-tree or a full-text index has called itself corrupt. The error alone does not tell damage
 * from an index that the program has let differ from its content.
 */
export class IndexChecks {
  readonly #onDamage: (error: FlotillaError) => void;
  /** A mismatch that comes back with the new copy is not the fault of this disk. */
  readonly #mismatches = new Set<string>();
  #running: Promise<void> = Promise.resolve();
  #dueAtMs = -Infinity;

  constructor(onDamage: (error: FlotillaError) => void) {
    this.#onDamage = onDamage;
  }

  /** Starts a check, unless there has just been one. */
  request(path: string): void {
    const beganMs = systemRuntime.now();
    if (beganMs < this.#dueAtMs) return;
    this.#dueAtMs = Infinity;
    this.#running = this.#check(path)
      // The replica meets and reports an error of the disk itself.
      .catch(() => undefined)
      .then(() => void (this.#dueAtMs = beganMs + (systemRuntime.now() - beganMs) / TIME_SHARE));
  }

  /** Await it before the file is closed or replaced. The next file needs no pause before its check. */
  async reset(): Promise<void> {
    await this.#running;
    this.#dueAtMs = -Infinity;
  }

  async #check(path: string): Promise<void> {
    await using worker = new FileWorker();
    const { damage, mismatch } = await worker.check(path);
    if (damage !== undefined) return this.#onDamage(damaged(path, damage));
    if (mismatch === undefined || this.#mismatches.has(mismatch)) return;
    this.#mismatches.add(mismatch);
    this.#onDamage(damaged(path, mismatch));
  }
}
