import { statfs } from 'node:fs/promises';
import type { MetricFamily } from '@flotilla/cluster';
import { delay, type Runtime } from '@flotilla/runtime';

/** A disk that hangs must not make a scrape wait for longer (ms). */
const PATIENCE_MS = 500;

/** Room on the file system of a folder. */
export class DiskSpace {
  readonly #folder: string;
  readonly #runtime: Runtime;
  #latest: { readonly freeBytes: number; readonly sizeBytes: number } | undefined;
  #looking: Promise<void> | undefined;

  constructor(folder: string, runtime: Runtime) {
    this.#folder = folder;
    this.#runtime = runtime;
  }

  /** The current figures, or the last known ones if the disk hangs. None if it has never answered. */
  async metrics(): Promise<readonly MetricFamily[]> {
    this.#looking ??= this.#look().finally(() => {
      this.#looking = undefined;
    });
    await Promise.race([this.#looking, delay(this.#runtime, PATIENCE_MS)]);
    if (this.#latest === undefined) return [];
    const { freeBytes, sizeBytes } = this.#latest;
    return [
      gauge('flotilla_disk_free_bytes', 'Room that is left on the file system of the data folder.', freeBytes),
      gauge('flotilla_disk_size_bytes', 'Size of the file system of the data folder.', sizeBytes),
    ];
  }

  async #look(): Promise<void> {
    try {
      const { bavail, blocks, bsize } = await statfs(this.#folder);
      this.#latest = { freeBytes: bavail * bsize, sizeBytes: blocks * bsize };
    } catch {
      // A scrape is no place to report it: what writes to the disk does.
      this.#latest = undefined;
    }
  }
}

function gauge(name: string, help: string, value: number): MetricFamily {
  return { name, help, type: 'gauge', samples: [{ labels: {}, value }] };
}
