import { readFile } from 'node:fs/promises';
import type { Testbed } from '../processes/testbed.js';

const MIB = 1_048_576;
/** Maximum memory of a server, in bytes. With a few groups and a few thousand keys it never needs more. */
const MEMORY_MAX: number = 1_024 * MIB;
const INTERVAL_MS = 1_000;

/** Measures the memory of the servers. Without /proc it measures nothing. */
export class MemoryWatch {
  /** The highest memory use of one process, in bytes; 0 if unknown. */
  peak = 0;
  readonly #fleet: Testbed;
  readonly #timer: NodeJS.Timeout;

  constructor(fleet: Testbed) {
    this.#fleet = fleet;
    this.#timer = setInterval(() => void this.#sample(), INTERVAL_MS);
  }

  async #sample(): Promise<void> {
    for (const { pid } of this.#fleet.up) {
      if (pid === undefined) continue;
      // The process or /proc may not exist.
      const status = await readFile(`/proc/${pid}/status`, 'utf8').catch(() => '');
      const kib = Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1] ?? 0);
      this.peak = Math.max(this.peak, kib * 1_024);
    }
  }

  problems(): string[] {
    if (this.peak <= MEMORY_MAX) return [];
    return [
      `a server used ${Math.round(this.peak / MIB)} MiB of memory, more than the limit of ${MEMORY_MAX / MIB} MiB`,
    ];
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}
