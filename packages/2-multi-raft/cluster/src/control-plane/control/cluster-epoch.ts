import { toFlotillaError } from '@flotilla/errors/internal';
import type { EpochMark } from '../../host/peers/peer-network.js';
import type { ClusterEventListener } from '../events/cluster-event.js';

/** Options for `ClusterEpoch`. */
export interface ClusterEpochOptions {
  /** The epoch from the catalog. */
  readonly initial: number;
  /** Makes an epoch durable. Epochs that follow each other quickly may share a save. */
  readonly save: (epoch: number) => Promise<void>;
  readonly onEvent: ClusterEventListener;
}

/**
 * The highest cluster epoch that this node has seen. It only grows, is sent in hellos and batches, and is saved in the
 * catalog. An epoch counts even if its save failed: it fences stale leaders, and promises nothing.
 */
export class ClusterEpoch implements EpochMark {
  #current: number;
  #saved: number;
  #saving = false;
  readonly #options: ClusterEpochOptions;

  constructor(options: ClusterEpochOptions) {
    this.#current = options.initial;
    this.#saved = options.initial;
    this.#options = options;
  }

  current(): number {
    return this.#current;
  }

  observe(epoch: number): void {
    if (epoch <= this.#current) return;
    this.#current = epoch;
    if (!this.#saving) void this.#save();
  }

  async #save(): Promise<void> {
    this.#saving = true;
    while (this.#saved < this.#current) {
      const epoch = this.#current;
      try {
        await this.#options.save(epoch);
      } catch (error) {
        this.#options.onEvent({ name: 'epoch.persist_failed', epoch, error: toFlotillaError(error).message });
      }
      this.#saved = epoch;
    }
    this.#saving = false;
  }
}
