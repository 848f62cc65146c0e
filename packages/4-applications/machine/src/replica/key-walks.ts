import type { KvStore } from '@flotilla/kv';
import type { Version } from '@flotilla/kv/internal';
import type { Steps } from '@flotilla/machine-format/internal';
import type { JobQueues } from './job-queues.js';
import { visitKeys } from './stored-keys.js';

/** Wants to see the keys of all instances in a store, in their order. */
export interface KeyReader {
  visit(key: string, version: Version): void;
  /** All keys were visited. */
  done?(): void;
  /** Its `visit` has thrown, so it gets no further keys. */
  failed(): void;
}

/** Walks a store once for all that need to read it, as the indexes do after a restore. */
export class KeyWalks {
  readonly #jobs: JobQueues;
  readonly #waiting = new Map<KvStore, Set<KeyReader>>();

  constructor(jobs: JobQueues) {
    this.#jobs = jobs;
  }

  /** The reader takes part in the walk that the next `start` begins. */
  add(store: KvStore, reader: KeyReader): void {
    this.#waiting.set(store, (this.#waiting.get(store) ?? new Set<KeyReader>()).add(reader));
  }

  start(): void {
    for (const [store, readers] of this.#waiting) {
      this.#waiting.delete(store);
      this.#jobs.add('walks', walk(store, readers), () => {
        for (const reader of readers) reader.failed();
      });
    }
  }
}

function* walk(store: KvStore, readers: Set<KeyReader>): Steps {
  yield* visitKeys(store, (key, version) => {
    for (const reader of readers) {
      try {
        reader.visit(key, version);
      } catch {
        readers.delete(reader);
        reader.failed();
      }
    }
  });
  for (const reader of readers) reader.done?.();
}
